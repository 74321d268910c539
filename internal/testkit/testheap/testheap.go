// Package testheap makes a test program collect garbage less often. Import it as _ in tests that compute for seconds.
// Their heaps are small, so by default they spend up to a quarter of their time collecting.
package testheap

import (
	"os"
	"runtime/debug"
	"slices"
	"strings"
)

func init() { //nolint:gochecknoinits // it saves each package a TestMain
	if mayGrowHeap(os.Getenv("GOGC"), os.Args) {
		debug.SetGCPercent(400)
	}
}

// mayGrowHeap leaves benchmarks alone, because their figures must hold for the daemon.
func mayGrowHeap(gogc string, args []string) bool {
	return gogc == "" && !slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-test.bench") })
}
