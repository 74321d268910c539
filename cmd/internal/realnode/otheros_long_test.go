//go:build long && !linux

package realnode

import "testing"

func TestGuideProtectsWorkloadsOnARealNode(t *testing.T) { t.Skip("it needs Linux") }
