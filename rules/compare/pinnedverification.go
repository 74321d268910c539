package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/internal/shift"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// pinnedVerification finds the edge at which the tail of a rollback's target is counted, as distributionEvidence does.
type pinnedVerification struct {
	*verificationEvidence
	survey          *shift.Survey
	replacedQueries int
}

func newPinnedVerification(v *verificationEvidence) *pinnedVerification {
	v.config = new(*v.config)
	return &pinnedVerification{verificationEvidence: v, survey: v.config.Distribution.NewSurvey(v.deployment, true)}
}

// NextBaselineRequest implements rules.EvidenceNeedingBaseline.
func (v *pinnedVerification) NextBaselineRequest() (rules.BaselineRequest, bool) {
	if !v.survey.IsDone() {
		return v.survey.Request(), true
	}
	return v.verificationEvidence.NextBaselineRequest()
}

// LearnBaseline implements rules.EvidenceNeedingBaseline.
func (v *pinnedVerification) LearnBaseline(results [][]rules.QueryResult, excluded []rules.TimeRange) {
	if v.survey.IsDone() {
		v.verificationEvidence.LearnBaseline(results, excluded)
	} else if v.survey.Learn(results, excluded); v.survey.IsDone() {
		v.config.Distribution.pin(&v.historyLoader, v.survey)
	}
}

// FurtherQueries returns those that count a native histogram at its edge.
func (v *pinnedVerification) FurtherQueries() (queries []rules.Query) {
	if v.config.Distribution.changesQueries(v.survey) {
		queries = v.config.evaluationQueries(promql.DeployedVersionArm(v.deployment))
	}
	v.replacedQueries = len(queries)
	return queries
}

// AddQueryResultsAndEvaluate implements rules.Evidence.
func (v *pinnedVerification) AddQueryResultsAndEvaluate(at time.Time, got []rules.QueryResult) rules.Evaluation {
	got, moved := replaceResults(got, v.replacedQueries)
	result := v.verificationEvidence.AddQueryResultsAndEvaluate(at, got)
	if result.ShownQueryNumber > 0 {
		result.ShownQueryNumber += moved
	}
	return result
}
