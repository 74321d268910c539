package dashboard

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestPagesCallTheRuleWorkThroughput(t *testing.T) {
	f := newFixture()
	l := f.addService("mail", func(p *rules.Plan) { p.Rules[0].Name, p.Rules[0].Kind = rules.KindWork, rules.KindWork })
	f.addService("tax")
	l.measure(rules.VerdictHealthy, 0.003)
	f.expectTextsInOrder(t, l.watchPath(), "Rule “throughput”")
	f.expectTextsInOrder(t, "/plans", "mail", "throughput", "tax")
}
