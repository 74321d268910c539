package incidents_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/internal/incidents"
	"github.com/bakewatch/bakewatch/watcher/replay"
)

func TestRecordedRoutesAreJudgedAloneAndAtTheirUsualMix(t *testing.T) {
	for name, c := range map[string]struct{ before, after, want string }{
		"a small route fails":             {"30,0,0,1", "30,30,0,1", "/pay fails 100%"},
		"a small route is slow":           {"30,0,0,1", "30,0,30,1", "/pay takes over the recording's limit for 100%"},
		"a poor route is called far more": {"100,20,50,100", "5000,1000,2500,5000", ""},
	} {
		text := []byte("time,route,total,errors,slow,duration_sum\n")
		for minute, pay := 0, c.before; minute < 300; minute++ {
			if minute == 240 {
				pay = c.after
			}
			text = fmt.Appendf(text, "%d,/list,20000,200,200,600\n%[1]d,/pay,%s\n", 1_800_000_000+60*minute, pay)
		}
		recordings, err := incidents.LoadRecordingsWithDeployments(writeTestFolder(t, map[string]string{"shop.csv": string(text)}))
		if err != nil {
			t.Fatal(err)
		}
		config := replay.Config{BakeDuration: 30 * time.Minute, EvaluationInterval: 30 * time.Second}
		got, err := config.ReplayDeployment(recordings[0], replay.DeploymentToReplay{Name: "2", DeployedAt: time.Unix(1_800_000_000+60*240, 0)})
		if err != nil || got.IsDetected() != (c.want != "") || !strings.Contains(got.BreachReason, c.want) {
			t.Errorf("%s: got %s, %q, %v, want %q", name, got.HighestRulingPower, got.BreachReason, err, c.want)
		}
	}
}

func TestRoutesAddUpOrAreRefused(t *testing.T) {
	var rawPaths []byte
	for id := range 1001 {
		rawPaths = fmt.Appendf(rawPaths, "60,/%d,1,0\n", id)
	}
	for rows, want := range map[string]string{
		"60,/a,5,1\n60,/b,7,2\n120,/a,3,0\n180,/a,4,0\n180,/b,4,\n": "bad {12 3} {3 0}.",
		"60,2,5,1\n120,0,3,0\n":              "route {5 2} {3 0}.",
		"60,/a,5,1\n60,/a,7,2\n120,/a,3,0\n": "another value for the same time",
		string(rawPaths):                     "shop.csv:1002: there are more than 1000 routes",
	} {
		measures, err := incidents.ParseCountsCSV("shop.csv", strings.NewReader("time,route,total,bad\n"+rows))
		got := fmt.Append(nil, err)
		if err == nil {
			got = []byte(measures[0].RuleName)
			for _, row := range measures[0].TimeSeries.Rows {
				got = fmt.Append(got, " ", row.EventCounts)
			}
		}
		if !strings.Contains(string(got)+".", want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
