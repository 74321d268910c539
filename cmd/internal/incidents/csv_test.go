package incidents

import (
	"fmt"
	"strconv"
	"testing"
)

func FuzzDeploymentList(f *testing.F) {
	f.Add([]byte("sep=;\n;Time (UTC);Service;Version\n0;2026-01-01 10:00;shop;1\n"))
	f.Add([]byte("time,service,version\n60,shop,1\n,,\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		_, err := parseDeploymentList("x.csv", data, true)
		if problems, _ := asProblems(err); err != nil && len(problems) == 0 {
			t.Errorf("an error without a place: %v", err)
		}
	})
}

func BenchmarkReadCounts(b *testing.B) {
	for _, rows := range []int{maxCounts / 10, maxCounts} {
		data := []byte("time,total,bad\n")
		for i := range rows {
			data = fmt.Appendf(data, "%d,1000,1\n", 1767571200+15*i)
		}
		b.Run(strconv.Itoa(rows), func(b *testing.B) {
			for b.Loop() {
				if _, err := parseCounts("x.csv", data); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
