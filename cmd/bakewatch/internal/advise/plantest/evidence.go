package plantest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// parseEvidenceCommand reads a version, a result, and KEY=VALUE words that are named like the flags of bakewatch evidence.
func parseEvidenceCommand(_ *scriptParser, args []string) (run stepFunc, err error) {
	if len(args) < 2 {
		return nil, errWrongArguments
	}
	if err := checkWordIsOneOf(args[1], []string{"passed", "failed", "incomplete"}); err != nil {
		return nil, err
	}
	d := rules.Deployment{Evidence: []rules.TestResult{{Kind: rules.TestFunctional, HasPassed: args[1] == "passed", IsIncomplete: args[1] == "incomplete"}}}
	d.Version, err = unquoteWord(args[0])
	for _, word := range args[2:] {
		err = cmp.Or(err, setEvidenceField(&d, word))
	}
	if r := &d.Evidence[0]; r.Kind == rules.TestSecurity && r.HasPassed && r.Findings == nil {
		r.Findings = &rules.ScanFindings{}
	}
	if d.FeatureFlag != "" {
		d.Strategy = rules.StrategyFeatureToggle
	}
	complete := d
	complete.Service, complete.Environment = cmp.Or(d.Service, "service"), cmp.Or(d.Environment, defaultEnvironment)
	_, refusal := events.EncodeRequest(events.Request{Deployment: complete})
	return func(r *testRun) error { return r.reportEvidence(d) }, cmp.Or(err, refusal)
}

func setEvidenceField(d *rules.Deployment, word string) error {
	r := &d.Evidence[0]
	key, value, _ := strings.Cut(word, "=")
	value, err := unquoteWord(value)
	textFields := map[string]*string{
		"service": &d.Service, "environment": &d.Environment, "flag": &d.FeatureFlag, "commit": &d.Commit, "kind": (*string)(&r.Kind), "name": &r.Name, "summary": &r.Summary,
	}
	switch {
	case value == "":
		return cmp.Or(err, errWrongArguments)
	case textFields[key] != nil:
		*textFields[key] = value
	case slices.Contains(rules.ScanSeverities(), key):
		ids := strings.Split(value, ",")
		r.Kind, r.Findings = rules.TestSecurity, cmp.Or(r.Findings, &rules.ScanFindings{})
		(*r.Findings)[key] = rules.Findings{Count: len(ids), IDs: ids}
	default:
		return checkWordIsOneOf(key, append(slices.Sorted(maps.Keys(textFields)), rules.ScanSeverities()...))
	}
	return nil
}

func (r *testRun) reportEvidence(described rules.Deployment) error {
	d, err := r.completeDeployment(described)
	if err != nil {
		return err
	}
	plan := r.plans[slices.IndexFunc(r.plans, func(p rules.Plan) bool { return p.Service == d.Service && p.CoversEnvironment(d.Environment) })]
	lane := r.simulation.Lane(d.LaneID())
	in := watcher.CandidateInput{Version: lane.CandidateName(d.Version), Plan: plan, Preparation: &watcher.Preparation{Deployment: d}}
	if err := lane.CheckCandidateInput(in, r.simulation.Now()); err != nil {
		return err
	}
	return r.simulation.Apply(r.ctx, lane.ID, watcher.LaneInput{Candidate: &in})
}
