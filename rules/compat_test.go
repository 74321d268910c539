package rules

import "testing"

func TestPackedEvaluationsKeepTheirVerdictsWhenTheCallerChangesItsOwn(t *testing.T) {
	own := []Evaluation{{RuleName: "errors", Verdict: VerdictHealthy}}
	p := PackEvaluations(own)
	if own[0].Reason = "reworded"; !p.HasSameVerdictsAs(own) {
		t.Error("another reason counts as another verdict")
	}
	if own[0].Verdict = VerdictBreached; p.HasSameVerdictsAs(own) || p.Unpack()[0].Verdict != VerdictHealthy {
		t.Errorf("got %+v", p.Unpack())
	}
}
