package compare

import (
	"cmp"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/routes"
)

// splitReader puts the requests and queries of splits after those of the sum.
type splitReader struct {
	all        []*routes.Split
	queryCount int
}

func (r *splitReader) nextRequest(sum rules.EvidenceNeedingBaseline) (rules.BaselineRequest, bool) {
	request, ok := sum.NextBaselineRequest()
	for i := 0; !ok && i < len(r.all); i++ {
		request, ok = r.all[i].NextRequest()
	}
	return request, ok
}

func (r *splitReader) learn(sum rules.EvidenceNeedingBaseline, results [][]rules.QueryResult, excluded []rules.TimeRange, cutoffs []float64) {
	if _, ok := sum.NextBaselineRequest(); ok {
		sum.LearnBaseline(results, excluded)
		return
	}
	for i, s := range r.all {
		if _, ok := s.NextRequest(); !ok {
			continue
		}
		s.Learn(results, excluded, cutoffs)
		if _, ok := s.NextRequest(); !ok && !s.IsActive() && s.Note() == "" { // a service without routes keeps nothing
			r.all = slices.Delete(r.all, i, i+1)
		}
		return
	}
}

func (h *historyLoader) appendCutoff(cutoffs []float64) []float64 {
	if h.isCutoffUnknown() {
		return cutoffs
	}
	return append(cutoffs, cmp.Or(h.cutoff, h.config.Routes.FixedCutoff))
}

func (r *splitReader) furtherQueries(sum rules.Evidence) (queries []rules.Query) {
	if more, is := sum.(interface{ FurtherQueries() []rules.Query }); is {
		queries = slices.Clip(more.FurtherQueries())
	}
	r.queryCount = 0
	for _, s := range r.all {
		queries, r.queryCount = append(queries, s.Queries()...), r.queryCount+s.QueryCount()
	}
	return queries
}

// read returns the results that are the sum's.
func (r *splitReader) read(got []rules.QueryResult, isNew bool) []rules.QueryResult {
	if r.queryCount == 0 || len(got) < r.queryCount {
		return got
	}
	ofSum, rest := got[:len(got)-r.queryCount], got[len(got)-r.queryCount:]
	for i := 0; isNew && i < len(r.all); i++ {
		r.all[i].Read(rest)
		rest = rest[r.all[i].QueryCount():]
	}
	return ofSum
}

// routedVerification also waits for the routes that were broken before the rollback.
type routedVerification struct {
	sum          rules.EvidenceNeedingBaseline
	tail         *verificationEvidence // within sum
	splits       splitReader
	lastResultAt time.Time
}

func (v *verificationEvidence) withRoutes(sum rules.EvidenceNeedingBaseline) rules.Evidence {
	if splits := v.config.newSplits(v.deployment, true); splits != nil {
		return &routedVerification{sum: sum, tail: v, splits: splitReader{all: splits}}
	}
	return sum
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (v *routedVerification) NextBaselineRequest() (rules.BaselineRequest, bool) {
	return v.splits.nextRequest(v.sum)
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (v *routedVerification) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	v.splits.learn(v.sum, results, excluded, v.tail.appendCutoff(nil))
}

// FurtherQueries returns what to ask after the rule's own queries.
func (v *routedVerification) FurtherQueries() []rules.Query { return v.splits.furtherQueries(v.sum) }

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (v *routedVerification) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	isNew := at.After(v.lastResultAt) && at.Sub(v.tail.deployment.OccurredAt) >= v.tail.config.evaluationInterval()
	if isNew {
		v.lastResultAt = at
	}
	result := v.sum.AddQueryResultsAndEvaluate(at, v.splits.read(got, isNew))
	for _, s := range v.splits.all {
		if verdict, reason := s.Verify(at); verdict == rules.VerdictBreached || verdict != rules.VerdictHealthy && result.Verdict == rules.VerdictHealthy {
			result.Verdict, result.Reason = verdict, reason+" In all: "+result.Reason
		}
	}
	return result
}
