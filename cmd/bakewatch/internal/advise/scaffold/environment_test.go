package scaffold_test

import (
	"slices"
	"testing"
)

func TestNewPlanNamesTheEnvironmentOfItsSeries(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ labels, daemon, want string }{
		{`job="shop"`, "", "production"},
		{`job="test-runner"`, "", "production"},
		{`job="shop", namespace="shop-staging"`, "", "staging"},
		{`job="shop", namespace="dev-tools", env="prod"`, "", "production"},
		{`job="shop"`, "environments = ['staging', 'demo', 'prod']", "prod"},
		{`job="shop", cluster="us"`, "environments = ['eu', 'us']", "us"},
		{`job="shop"`, "defaults.environments = ['qa']", "qa"},
		{`job="shop", env="prd"`, "defaults.select.match = { env = '$environment' }", "prd"},
	} {
		f := newInitFixture(t)
		f.writeFile("bakewatch.toml", c.daemon+"\n"+testDaemonFile)
		f.addSeries(`http_requests_total{code="200", ` + c.labels + `}`)
		expectText(t, formatResults(f.runInit()), "live = ", "--previous")
		if plan := f.loadPlans()[0]; !slices.Equal(plan.CoveredEnvironments, []string{c.want}) {
			t.Errorf("%+v: environments = %v", c, plan.CoveredEnvironments)
		}
	}
}
