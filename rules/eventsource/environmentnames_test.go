package eventsource

import "testing"

func TestATestStepIsNoTestEnvironment(t *testing.T) {
	for name, want := range map[string]string{
		"shop-test": "test", "Deploy to test": "test", "shop_QA2": "qa2", "test-and-deploy-staging": "staging",
		"Test and deploy": "", "Deploy & Test": "", "multi-stage-deploy": "", "deploy-latest": "",
	} {
		if got := findTestEnvironmentOfPipeline(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestProductionIsNamedSoAndIsNoTestEnvironment(t *testing.T) {
	for name, want := range map[string]bool{"PROD_eu": true, "https://live.example.dev/": true, "pre-prod": false, "product": false, "eu": false} {
		if IsProduction(name) != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}
