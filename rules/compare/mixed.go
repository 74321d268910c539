package compare

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/adapter"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// mixedReference lets another program pair a rule that has queries of its own with one that judges from a picture.
type mixedReference struct {
	alone   *read.Alone         // if only the reference has a picture
	results []rules.QueryResult // of this evaluation, if only the reference has none
}

func (s *referenceService) hasOwnQueries() bool { return len(s.queries) > 0 }

func (s *referenceService) isLearning() bool {
	return s.hasOwnQueries() && s.unusableReason == "" && !s.history.isComplete()
}

func queriesOf(services []*referenceService) (queries []rules.Query) {
	for _, s := range services {
		queries = append(queries, s.queries...)
	}
	return queries
}

func (s *referenceService) readAlone(d rules.Deployment) {
	s.alone = read.NewAloneOfService(*s.history.config.baseSource(), d)
	s.queries = s.alone.FirstQueries()
}

func (s *referenceService) nextRequest() (request rules.BaselineRequest) {
	if s.alone != nil {
		request, _ = s.alone.NextRequest()
	} else {
		request, _ = s.history.NextBaselineRequest()
	}
	markOptional(request.Queries)
	return request
}

func (s *referenceService) learnAlone(results [][]rules.QueryResult) {
	s.alone.Learn(results, picture.Periods{})
	if _, hasMore := s.alone.NextRequest(); !hasMore {
		s.learnPast(s.alone.TakePast())
	}
}

// queriedReferences puts the requests and the queries of references before those of a picture.
type queriedReferences struct {
	*adapter.Evidence
	byTest [][]*referenceService // each has the same services
}

func withQueriedReferences(e *adapter.Evidence, byTest ...[]*referenceService) rules.Evidence {
	if !slices.ContainsFunc(byTest[0], (*referenceService).hasOwnQueries) {
		return e
	}
	return &queriedReferences{e, byTest}
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *queriedReferences) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if i := slices.IndexFunc(e.byTest[0], (*referenceService).isLearning); i >= 0 {
		return e.byTest[0][i].nextRequest(), true
	}
	return e.Evidence.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *queriedReferences) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	i := slices.IndexFunc(e.byTest[0], (*referenceService).isLearning)
	if i < 0 {
		e.Evidence.LearnBaseline(results, excluded)
		return
	}
	for _, services := range e.byTest {
		services[i].learnHistory(results)
	}
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *queriedReferences) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	for i, s := range e.byTest[0] {
		own := make([]rules.QueryResult, len(s.queries))
		got = got[copy(own, got):]
		for _, services := range e.byTest {
			services[i].results = own
		}
	}
	return e.Evidence.AddQueryResultsAndEvaluate(at, got)
}
