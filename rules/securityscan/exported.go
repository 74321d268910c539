package securityscan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
	"github.com/bakewatch/bakewatch/rules/quantity"
	"github.com/bakewatch/bakewatch/rules/threshold"
)

const thisVersion, previousVersion = "this version", "the previous version"

// exportedRule is the limit on a scanner's metrics.
type exportedRule struct {
	limit    *threshold.Rule
	options  *Options
	findings *promql.Selector
	scanned  *promql.Selector // nil: a scan may have any age
	name     string
	source   string
}

// NewEvidence implements rules.Rule.
func (r exportedRule) NewEvidence(d rules.Deployment) rules.Evidence {
	return exportedEvidence{rule: r, deployment: d, tracker: r.limit.NewTracker(d)}
}

// NewVerificationEvidence implements rules.RuleWithOwnRollbackVerification.
func (r exportedRule) NewVerificationEvidence(d rules.Deployment) rules.Evidence {
	if r.options.CountNewFindingsOnly {
		return threshold.NewInapplicableEvidence(r.name, "Only new findings count.")
	}
	return exportedEvidence{rule: r, deployment: d, tracker: r.limit.NewTracker(d), verifiesRollback: true}
}

type exportedEvidence struct {
	rule             exportedRule
	deployment       rules.Deployment
	tracker          *threshold.Tracker
	verifiesRollback bool
}

// answers are the results about one version.
type answers map[subject]rules.QueryResult

// scans are those of the deployment's image at one instant.
type scans struct {
	image       image
	now, before scan
	// countsNew is new_only, unless all findings count for want of the previous scan.
	countsNew bool
}

type scan struct {
	counts   tally
	ids      tally // empty if counts has them, or if they are unknown
	affected affected
	err      error
	// unscanned are listed images that only the other version has a scan of.
	unscanned []string
}

func (x exportedEvidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	o := x.rule.options
	s, err := x.read(got)
	observed := o.observe(s)
	if err == nil && !x.verifiesRollback && observed.Value <= o.MaxFindings.Value() && len(s.now.unscanned) > 0 {
		err = rules.NewQueryError(rules.QueryResultEmpty, "there is no scan of %s in this version. If that image is gone, remove it from findings", joinFew(s.now.unscanned))
	}
	e := x.tracker.Add(at, observed, err)
	if e.Verdict == rules.VerdictBreached && x.verifiesRollback {
		e.Verdict, e.Sign, e.MeasuredValue = rules.VerdictLowTraffic, rules.SignNotJudged, nil
		e.Reason = "The target's own findings say nothing about the rollback."
	}
	if e.Verdict == rules.VerdictBreached {
		o.describeBreach(&e, s)
	}
	o.objectToControl(&e, s.now.counts.list(), s.before.counts.list())
	o.objectToControl(&e, s.now.ids.list(), s.before.ids.list())
	s.image.addTo(&e)
	return e
}

func (x exportedEvidence) read(got []rules.QueryResult) (s scans, err error) {
	now, before, err := x.rule.sortAnswers(x.deployment, got)
	if err == nil && !namesImages(x.rule.findings, x.deployment.Service) {
		s.image, err = chooseImage(x.deployment, now, before)
	}
	if err != nil {
		return scans{}, err
	}
	o, digest := x.rule.options, digestOf(x.deployment)
	if len(now[ofFindings].Samples) == 0 && digest != "" && x.rule.findings.HasMatcherFor("image_tag") {
		return scans{}, rules.NewQueryError(rules.QueryResultEmpty, "there is no scan of this version. It runs by its digest, so its reports may have another image_tag, or none")
	}
	s.now = o.readScan(now, s.image, digest, thisVersion)
	s.before = o.readScan(before, s.image, "", previousVersion)
	listed := listNamedImages(x.rule.findings)
	s.now.unscanned = s.now.counts.listUnscanned(s.before.counts, listed)
	s.before.unscanned = s.before.counts.listUnscanned(s.now.counts, listed)
	lacksOldScan := s.before.err != nil && rules.VerdictForError(s.before.err) == rules.VerdictNoData
	s.countsNew = o.CountNewFindingsOnly && !lacksOldScan
	if s.countsNew {
		return s, cmp.Or(s.now.err, s.before.err)
	}
	return s, s.now.err
}

func (r exportedRule) sortAnswers(d rules.Deployment, got []rules.QueryResult) (now, before answers, err error) {
	questions := r.listQuestions(d)
	if len(got) != len(questions) {
		return nil, nil, rules.NewQueryError(rules.QueryResultWrongType, "%d results for %d queries", len(got), len(questions))
	}
	now, before = answers{}, answers{}
	for i, q := range questions {
		switch {
		case got[i].Err != nil && !r.canDoWithout(q):
			return nil, nil, got[i].Err
		case q.isOfPrevious:
			before[q.asks] = got[i]
		default:
			now[q.asks] = got[i]
		}
	}
	return now, before, nil
}

func (o *Options) readScan(got answers, of image, digest, whose string) scan {
	findings, named := keepBuild(of.filter(got[ofFindings].Samples), digest), keepBuild(of.filter(got[ofIDs].Samples), digest)
	counts, err := o.readTally(findings, whose)
	err = cmp.Or(got[ofFindings].Err, err, o.checkTally(counts, whose))
	if age, wasAsked := got[ofAge]; wasAsked && err == nil {
		err = o.rejectOutdatedScan(of.filter(age.Samples), whose)
	}
	ids, _ := o.readTally(named, whose) // no verdict needs them
	return scan{counts: counts, ids: ids, affected: o.readAffected(slices.Concat(findings, named)), err: err}
}

func (o *Options) rejectOutdatedScan(ages []rules.Sample, whose string) error {
	if len(ages) == 0 {
		return rules.NewQueryError(rules.QueryResultEmpty, "the time of the scan of %s is unknown", whose)
	}
	for _, age := range ages {
		seconds, _, err := threshold.ReadSingleValueIfAny(rules.QueryResult{Samples: []rules.Sample{age}}, "age of the scan of "+whose)
		if err != nil {
			return err
		}
		if seconds > time.Duration(o.MaxScanAge).Seconds() {
			return rules.NewQueryError(rules.QueryResultEmpty, "the scan of %s is %s old, more than %s", whose, quantity.Format(seconds, quantity.UnitSeconds), o.MaxScanAge)
		}
	}
	return nil
}

func (o *Options) observe(s scans) threshold.Observation {
	total := o.countBeyond(s.now.counts, nil)
	if !s.countsNew {
		return threshold.Observation{Value: total, BadEvents: total}
	}
	_, added := o.findWorsened(change{s.now.counts, s.before.counts})
	before := o.countBeyond(s.before.counts, nil)
	return threshold.Observation{
		Value: added, BadEvents: added, TotalEvents: total,
		Note: fmt.Sprintf("In total: %s. Previous version: %s.", quantity.FormatNumber(total), quantity.FormatNumber(before)),
	}
}

func (o *Options) describeBreach(e *rules.Evaluation, s scans) {
	now := s.now.counts.list()
	e.Reason += o.describeSeverities(now)
	switch {
	case s.before.err == nil:
		compared := change{s.now.counts, s.before.counts}
		if worsened, added := o.findWorsened(compared); added > 0 {
			compared = worsened
		}
		o.describeNew(e, compared.now.list(), compared.before.list())
		o.weighExportedPackages(e, s)
		o.askIfNoBetter(e, now, s.before.counts.list())
		areOldIDsKnown := len(s.before.ids) > 0 || o.countBeyond(s.before.counts, nil) == 0
		if areOldIDsKnown {
			e.Reason += o.nameFindings("New IDs", s.now.ids.list(), s.before.ids.list())
		}
	case rules.VerdictForError(s.before.err) == rules.VerdictBlind:
		e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The findings of the two versions can't be compared."
	default:
		e.Reason += cmp.Or(o.nameFindings("IDs", now, nil), o.nameFindings("IDs", s.now.ids.list(), nil))
	}
	if o.CountNewFindingsOnly && !s.countsNew {
		askWithoutOldScan(e)
	}
	if s.countsNew && len(s.before.unscanned) > 0 {
		e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The previous version has no scan of "+joinFew(s.before.unscanned)+", so its findings may be old."
	}
	if s.image.isGuess {
		e.MaxPower, e.MaxPowerReason = rules.PowerAsk, "The scan may be of another image. Name its repository in findings."
	}
}
