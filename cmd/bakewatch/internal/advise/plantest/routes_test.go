package plantest_test

import "testing"

func TestBrokenRouteIsRolledBack(t *testing.T) { runLifeScripts(t, "one-route", "dead-route") }
