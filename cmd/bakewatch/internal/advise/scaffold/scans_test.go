package scaffold_test

import "testing"

func TestScanIsOfferedWhereTheOperatorRuns(t *testing.T) {
	t.Parallel()
	f := newInitFixture(t)
	f.addTarget("early", `http_requests_total{code="200"} 9`, 40)
	f.runInit()
	expectText(t, f.readFile("plans/early.toml"), "!security-scan")

	for _, job := range []string{"shop", "web", "mail"} {
		f.addTarget(job, `http_requests_total{code="200"} 9`, 40)
	}
	f.addTarget("trivy-operator", `
		trivy_image_vulnerabilities{image_repository="acme/early",image_tag="1",container_name="app",severity="High"} 0
		trivy_image_vulnerabilities{image_repository="acme/shop",image_tag="1",container_name="app",severity="High"} 0
		trivy_image_vulnerabilities{image_repository="acme/store",image_tag="1",container_name="web",severity="High"} 0`, 40)
	expectText(t, formatResults(f.runInit()), "uncomment the rule security-scan", `image_repository="acme/early"`, "!to change")
	expectText(t, f.readFile("plans/web.toml"), `image_repository="acme/store"`)
	expectText(t, f.readFile("plans/mail.toml"), "name its repository")

	f.uncommentAfter("plans/shop.toml", "trivy-operator scans")
	f.checkLive()
	expectText(t, formatResults(f.runInit("shop")), "up to date", "!security-scan")
}
