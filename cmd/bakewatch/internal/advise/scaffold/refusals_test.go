package scaffold_test

import (
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

const refusalsOffer = "To roll back without approval"

func TestUncommentedLinesMakeRefusalsCritical(t *testing.T) {
	t.Parallel()
	jobs := jobCases{
		"preset":      {`http_requests_total{code="200"} 90`, []string{refusalsOffer, "!rejected"}},
		"grpc":        {`grpc_server_handled_total{grpc_code="OK"} 90`, []string{refusalsOffer, "!rejected"}},
		"guess":       {`web_requests_total{status="2xx"} 90`, []string{refusalsOffer, "!rejected"}},
		"other-label": {`web_requests_total{rc="200"} 90`, []string{refusalsOffer, "!rejected"}},
		"worker":      {`jobs_total{status="ok"} 90`, []string{"!" + refusalsOffer}},
		"no-status":   {`web_requests_total 90`, []string{"!" + refusalsOffer}},
	}
	f := jobs.run(t)
	for _, before := range f.loadPlans() {
		if strings.Contains(f.readFile(before.File), refusalsOffer) {
			f.expectCriticalRefusals(before)
		}
	}
	f.checkLive()
	expectText(t, formatResults(f.runInit()), "!to change")
}

// expectCriticalRefusals uncomments the offer. That must change the rule work, and neither add nor remove a rule.
func (f *initFixture) expectCriticalRefusals(before rules.Plan) {
	f.t.Helper()
	f.uncommentAfter(before.File, refusalsOffer)
	for _, after := range f.loadPlans() {
		if after.File != before.File {
			continue
		}
		was, _ := before.FindRule(rules.KindWork)
		is, _ := after.FindRule(rules.KindWork)
		if was.IsRaised || !is.IsRaised || len(after.Rules) != len(before.Rules) {
			f.t.Errorf("%s: from %+v to %+v", before.File, before.Rules, after.Rules)
		}
		expectText(f.t, string(is.Options), strings.Trim(string(was.Options), "{}"))
	}
}
