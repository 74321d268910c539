package plantest_test

import "testing"

func TestGraveHarmPagesUnlessTheModeIsShadow(t *testing.T) { runLifeScripts(t, "grave-harm") }
