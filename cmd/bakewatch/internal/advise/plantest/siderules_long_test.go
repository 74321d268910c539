//go:build long

package plantest_test

import "testing"

func TestResourcesAlertsAndGaugesBlameOnlyWhatIsNew(t *testing.T) {
	runLifeScripts(t, "resources", "containers", "alerts", "gauges")
}
