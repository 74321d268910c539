package adapter

import (
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/internal/judge/read"
	"github.com/bakewatch/bakewatch/rules"
)

// Evidence makes a Judge a rules.Evidence, with a reader of its own. Package judge takes Source and Judge out of it
// instead, so that the rules of a plan share one reader.
type Evidence struct {
	Source     read.Source
	Judge      Judge
	deployment rules.Deployment
	alone      *read.Alone
	further    []rules.Query
	step       *picture.Step // the last one
}

// NewEvidence returns that of a rule whose queries are those of Source.Queries.
func NewEvidence(source read.Source, d rules.Deployment, judge Judge) *Evidence {
	return &Evidence{Source: source, Judge: judge, deployment: d}
}

func (e *Evidence) reader() *read.Alone {
	if e.alone == nil {
		e.alone = read.NewAlone(e.Source, e.deployment)
		e.alone.FirstQueries()
	}
	return e.alone
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (e *Evidence) NextBaselineRequest() (rules.BaselineRequest, bool) {
	return e.reader().NextRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (e *Evidence) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	e.reader().Learn(results, picture.PeriodsOf(excluded))
}

// FurtherQueries returns what to ask after the rule's own queries, once the past has shown what the service needs.
func (e *Evidence) FurtherQueries() []rules.Query {
	a := e.reader()
	if _, isLearning := a.NextRequest(); !isLearning && !a.IsPlanned && e.step == nil {
		e.further = a.FurtherQueries()
	}
	return slices.Clone(e.further)
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (e *Evidence) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	a := e.reader()
	if e.step == nil {
		e.Judge.Learn(a.TakePast())
	}
	if e.step == nil || at.After(e.step.At) {
		e.step = a.Read(at, got)
	}
	result := e.Judge.Judge(e.step).Limited()
	result.ShownQueryNumber, result.PromQL = 1, a.Show(e.Judge.Focus())
	return result
}

// InstanceEventCountQueries implements rules.AffectedInstanceLocator.
func (e *Evidence) InstanceEventCountQueries(d rules.Deployment, span rules.Duration) []rules.Query {
	return e.reader().Locator(e.Judge.Focus).InstanceEventCountQueries(d, span)
}

// ReadInstanceEventCounts implements rules.AffectedInstanceLocator.
func (e *Evidence) ReadInstanceEventCounts(got []rules.QueryResult) (rules.InstanceEventCountsByVersion, error) {
	return e.reader().Locator(e.Judge.Focus).ReadInstanceEventCounts(got)
}

// Onset implements rules.OnsetDetector.
func (e *Evidence) Onset() (time.Time, bool) {
	if j, is := e.Judge.(interface{ Onset() (time.Time, bool) }); is {
		return j.Onset()
	}
	return time.Time{}, false
}

// LearnStartups implements rules.EvidenceUsingStartups.
func (e *Evidence) LearnStartups(earlier []rules.StartupRecord) {
	if j, is := e.Judge.(rules.EvidenceUsingStartups); is {
		j.LearnStartups(earlier)
	}
}

// ReferenceServices implements rules.EvidenceWithReferenceServices.
func (e *Evidence) ReferenceServices() []string {
	if j, is := e.Judge.(Borrower); is {
		return j.ReferenceServices()
	}
	return nil
}

// SetUnusableReferencePeriods implements rules.EvidenceWithReferenceServices.
func (e *Evidence) SetUnusableReferencePeriods(service string, periods rules.UnusableReferencePeriods) {
	if j, is := e.Judge.(Borrower); is {
		j.SetUnusableReferencePeriods(service, periods)
	}
}
