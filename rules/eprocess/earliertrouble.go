package eprocess

import "github.com/bakewatch/bakewatch/internal/judge/course"

// EarlierTrouble is how a service did in the half hour before a deployment. The zero value had no trouble.
type EarlierTrouble struct {
	// WasBreached says that it was proven worse than its baseline and did not clearly recover. IsOngoing says that
	// the proof still held at the end.
	WasBreached, IsOngoing bool
	maxExplainedShare      float64
}

// FindEarlierTrouble takes the steps of the half hour before a deployment.
func (b Baseline) FindEarlierTrouble(steps []Counts, requiredEValue float64) (t EarlierTrouble) {
	test := newBaselineTest(&b, &TestSettings{RequiredEValue: requiredEValue, StepsPerBake: len(steps)})
	for _, c := range steps {
		test.addStep(c, 0, Tolerance{})
		t.IsOngoing = test.eValue() >= requiredEValue
		t.WasBreached = t.WasBreached || t.IsOngoing
	}
	switch lastTenMinutes := SumLast(steps, len(steps)/3); {
	case t.WasBreached:
		if last := SumLast(steps, len(steps)/6); !t.IsOngoing && last.hasEvents() && b.timesWorse(last.BadShare(), b.UsualShare) < 2 {
			return EarlierTrouble{} // the last five minutes were normal
		}
		share := max(lastTenMinutes.BadShare(), SumLast(steps, len(steps)/15).BadShare())
		t.maxExplainedShare = b.worsenShare(share, 3)
	case lastTenMinutes.Bad >= course.MinRequests && lastTenMinutes.BadShare() >= 2*b.UsualShare:
		// The test may not prove this, because the same trouble is part of its baseline.
		t.maxExplainedShare = b.worsenShare(lastTenMinutes.BadShare(), 2)
	}
	return t
}

// ExplainsShare reports whether the minutes before the deployment were clearly bad, and this share of bad events isn't much higher.
func (t EarlierTrouble) ExplainsShare(share float64) bool {
	return t.maxExplainedShare > 0 && share <= t.maxExplainedShare
}

// ForgetIfOver takes the counts of at least five minutes after the deployment. If they are normal, although the trouble would have
// shown in them, later trouble is new.
func (t *EarlierTrouble) ForgetIfOver(since Counts, b Baseline) {
	if since.BadShare() <= b.NullShare && since.Total*t.maxExplainedShare >= 30+10*since.Bad {
		*t = EarlierTrouble{}
	}
}
