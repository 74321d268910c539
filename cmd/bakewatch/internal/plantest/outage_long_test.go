//go:build long

package plantest_test

import "testing"

func TestOutageAtAnyRequestChangesNoDecision(t *testing.T) { tryOutages(t, 12) }
