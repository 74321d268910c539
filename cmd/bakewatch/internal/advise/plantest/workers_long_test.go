//go:build long

package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestThousandsOfTasksAreJudgedAsOneSum(t *testing.T) {
	runInParallel(t, false)
	for failing, want := range map[float64]string{0: passesWorker, 0.3: bakesWorker + "expect rollback 1.0\nexpect message \"only their sum\""} {
		var series strings.Builder
		for n := range 2000 {
			series.WriteString(strings.NewReplacer("x600", "x40", "x240", "x80", "7201s", "2401s").Replace(loadTask(fmt.Sprint("Task", n), 1, 1, failing)))
		}
		requireWorkerPass(t, "", series.String()+want)
	}
}
