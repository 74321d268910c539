package main

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
)

// testMetricsCSVHeader starts a metrics.csv with two components.
const testMetricsCSVHeader = `microservice,PetSearch,PetSite,PetSite,PetSite,PetSite,PetSite,PetSite,PetSite
metric,requests,requests,availability,latency,latency,latency,latency,latency
statistic,Sum,Sum,Average,Average,p50,p90,p95,p99
unix_timestamp,,,,,,,,
`

// convertTestDataSet converts a data set with these files and returns the folder with the result.
func convertTestDataSet(t *testing.T, files map[string]string) string {
	t.Helper()
	in, out := t.TempDir(), t.TempDir()
	for name, text := range files {
		path := filepath.Join(in, "high", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := convertDataSet(in, out, 30*60); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(out, "high")
}

func expectFileContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("%s: %v\n%s\nwant\n%s", path, err, got, want)
	}
}

func TestIssueBecomesABadDeployment(t *testing.T) {
	out := convertTestDataSet(t, map[string]string{
		"noissue/metrics.csv": testMetricsCSVHeader + `300.0,7,1000,99.9,0.1,0.05,0.2,0.3,0.4
600.0,7,1000,,0.1,0.05,0.2,0.3,0.4
900.0,7,1000,100,0.1,0.05,0.2,0.3,
1200.0,7,,100,0.1,0.05,0.2,0.3,0.4
1500.0,7,995,98.9949748,0.1,0.05,0.2,0.4,0.5
`,
		"train/issue_0/metrics.csv": testMetricsCSVHeader + "9000.0,7,800,100,0.1,0.05,0.2,0.3,0.4\n9300.0,7,800,50,0.1,0.05,0.4,0.6,0.9\n",
		"train/issue_0/target.json": `{"target": {"node": "PetSite", "metric": "availability", "timestamp": 9250}}`,
	})
	expectFileContent(t, filepath.Join(out, "noissue.csv"), "time,total,errors,slow,duration_sum\n300,1000,1,10,100.00\n600,1000,,10,100.00\n900,1000,0,,100.00\n1200,,,,NaN\n1500,995,10,50,99.50\n")
	expectFileContent(t, filepath.Join(out, "issue_0.csv"), "time,total,errors,slow,duration_sum\n7500,1000,1,10,100.00\n7800,1000,,10,100.00\n8100,1000,0,,100.00\n8400,,,,NaN\n8700,995,10,50,99.50\n9000,800,0,8,80.00\n9300,800,400,80,80.00\n")
	expectFileContent(t, filepath.Join(out, "incidents.csv"), "time,bad,recording,name\n9250,yes,issue_0,issue_0\n")
}

func TestHealthyServiceGetsGoodDeploymentsFromTheSecondDay(t *testing.T) {
	rows := testMetricsCSVHeader
	for at := 0; at < 25*60*60; at += secondsPerMetricsRow {
		rows += fmt.Sprintf("%d.0,7,1000,100,0.1,0.05,0.2,0.3,0.4\n", at)
	}
	out := convertTestDataSet(t, map[string]string{"noissue/metrics.csv": rows})
	expectFileContent(t, filepath.Join(out, "incidents.csv"), "time,bad,recording,name\n86400,no,noissue,\n88200,no,noissue,\n")
}

func TestSlowerThan(t *testing.T) {
	nan := math.NaN()
	for name, test := range map[string]struct {
		limit, p50, p90, p95, p99, want float64
	}{
		"at a percentile":                         {0.3, 0.1, 0.2, 0.3, 0.6, 0.05},
		"between two percentiles":                 {0.1 * math.Sqrt2, 0.1, 0.2, 0.3, 0.6, math.Sqrt(0.5 * 0.1)},
		"beyond the last percentile":              {1.2, 0.1, 0.2, 0.3, 0.6, 0.002},
		"below the median":                        {0.01, 0.1, 0.2, 0.3, 0.6, 0.5},
		"equal percentiles":                       {0.25, 0.1, 0.2, 0.2, 0.2, 0.01},
		"a missing percentile":                    {0.3, 0.1, nan, 0.3, 0.6, nan},
		"a smaller percentile after a larger one": {0.3, 0.1, 0.4, 0.3, 0.6, nan},
		"a percentile of 0":                       {0.3, 0, 0.2, 0.3, 0.6, nan},
		"unknown limit":                           {nan, 0.1, 0.2, 0.3, 0.6, nan},
	} {
		t.Run(name, func(t *testing.T) {
			got := estimateShareSlowerThan(test.limit, latencyPercentiles{test.p50, test.p90, test.p95, test.p99})
			if !(math.Abs(got-test.want) < 1e-9 || math.IsNaN(got) && math.IsNaN(test.want)) {
				t.Errorf("%v, want %v", got, test.want)
			}
		})
	}
}
