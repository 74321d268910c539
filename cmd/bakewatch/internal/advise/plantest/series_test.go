package plantest_test

import "testing"

func TestNewestInfoNamesTheVersion(t *testing.T) { runLifeScripts(t, "pushed") }
