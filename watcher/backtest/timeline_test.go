package backtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/controlmark"
	"github.com/bakewatch/bakewatch/rules"
)

var testStart = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

func atMinute(n int) time.Time { return testStart.Add(time.Duration(n) * time.Minute) }

// traceVersions reads lines such as "1.0 0-60 10": a version, its minutes, and its requests per second.
func traceVersions(minutes int, lines ...string) *timeline {
	t := &timeline{label: "version", search: Search{Plan: rules.Plan{EvaluationInterval: rules.Duration(15 * time.Second), MaxRolloutDuration: rules.Duration(30 * time.Minute)}}}
	present, requests := make([][]rules.Sample, minutes), make([][]rules.Sample, minutes)
	for _, line := range lines {
		var version string
		var from, to int
		var rate float64
		fmt.Sscanf(line, "%s %d-%d %g", &version, &from, &to, &rate)
		for minute := from; minute < min(to, minutes); minute++ {
			labels := map[string]string{"version": strings.Trim(version, "-")}
			if present[minute] = append(present[minute], rules.Sample{Labels: labels, Value: 2}); rate > 0 {
				requests[minute] = append(requests[minute], rules.Sample{Labels: labels, Value: rate})
			}
		}
	}
	for minute := range minutes {
		t.addInstant(atMinute(minute), rules.QueryResult{Samples: present[minute]}, requests[minute])
	}
	return t
}

// describeDeployments writes "b@59! a@80<": ! is bad, < a rollback, and ? has a doubt.
func describeDeployments(found []Deployment) string {
	var parts []string
	for _, d := range sortAndMarkRollbacks(found) {
		marks := map[bool]string{true: "!"}[d.isBad()] + map[bool]string{true: "<"}[d.isRollback()] + map[bool]string{true: "?"}[d.Doubt != ""]
		parts = append(parts, fmt.Sprintf("%s@%.0f%s", d.Event.Version, d.Event.OccurredAt.Sub(testStart).Truncate(time.Minute).Minutes(), marks))
	}
	return strings.Join(parts, " ")
}

func TestDeploymentsAreFoundInVersionChanges(t *testing.T) {
	for name, c := range map[string]struct{ versions, want, wantNote string }{
		"a switch and back":                    {"a 0-60 9, b 60-80 9, a 80-200 9", "b@59! a@79<", ""},
		"back after three minutes":             {"a 0-60 9, b 60-63 9, a 63-200 9", "b@59! a@62<", ""},
		"minutes apart":                        {"a 0-60 9, b 60-62 9, c 62-64 9, d 64-200 9", "b@59 c@61 d@63", ""},
		"back over two versions":               {"a 0-60 9, b 60-80 9, c 80-100 9, a 100-200 9", "b@59! c@79! a@99<", ""},
		"a second try is no rollback":          {"a 0-60 9, b 60-80 9, a 80-100 9, b 100-200 9", "b@59! a@79< b@99", ""},
		"a canary is given up":                 {"a 0-200 9, b 60-90 1", "b@59! a@89<", ""},
		"blue-green keeps both slots":          {"a 0-60 9, a 60-90 0, a 90-200 9, b 20-60 0, b 60-90 9, b 90-200 0", "b@59! a@89<", ""},
		"a pod for debugging":                  {"a 0-200 9, debug 60-90 0", "", ""},
		"an idle service":                      {"a 0-60 0, b 60-200 0", "b@59", ""},
		"idle after the switch":                {"a 0-62 9, b 60-100 0, c 100-200 0", "b@59 c@99", ""},
		"an idle slot stays idle":              {"a 0-60 9, a 60-200 0, b 20-200 0", "", ""},
		"a small canary is named":              {"a 0-200 99, b 60-90 1", "", "at most 2% of the requests: b."},
		"a version restarts":                   {"a 0-200 9, b 60-70 1, b 73-200 1", "b@59", ""},
		"a hole is no deployment":              {"a 0-60 9, a 120-200 9", "", "from 2026-03-01 01:00 to 02:00. Prometheus has no such series"},
		"a deployment within a hole":           {"a 0-60 9, b 120-200 9", "b@119?", "no such series"},
		"retention ends in a rollout":          {"a 100-105 9, b 100-200 9", "", "from 2026-03-01 00:00 to 01:40"},
		"the label had another name":           {"- 0-100 9, a 100-150 9, b 150-200 9", "b@149", "no version in the label version"},
		"a hostile label is left out":          {`a 0-200 9, "}<b> 50-60 9`, "", ""},
		"the service is switched off":          {"a 0-60 9, b 50-100 9", "b@49", "from 2026-03-01 01:40"},
		"a short return before the fix":        {"a 0-60 9, b 60-63 9, a 63-65 9, c 65-200 9", "b@59! a@62< c@64", ""},
		"a short return, and series linger":    {"a 0-60 9, a 60-63 0, b 60-63 9, b 63-67 0, a 63-66 9, a 66-70 0, c 66-200 9", "b@59! a@62< c@65", ""},
		"a short return with few requests":     {"a 0-60 .5, a 60-63 0, b 60-63 .5, b 63-67 0, a 63-66 .5, a 66-70 0, c 66-200 .5", "b@59! a@62< c@65", ""},
		"a short return without requests":      {"a 0-60 0, b 60-63 0, a 63-65 0, c 65-200 0", "b@59! a@62< c@64", ""},
		"a short return, then a second try":    {"a 0-60 9, b 60-63 9, a 63-66 9, b 66-200 9", "b@59! a@62< b@65", ""},
		"a short return at the end":            {"a 0-195 9, b 195-198 9, a 198-200 9", "b@194! a@197<", ""},
		"a short return from a canary":         {"a 0-93 9, b 60-90 1, c 93-200 9", "b@59! a@89< c@92", ""},
		"a return leaves an instance behind":   {"a 0-60 9, b 60-80 9, b 80-200 3, a 80-200 6", "b@59! a@79<", ""},
		"a return from a version that stalls":  {"a 0-60 9, b 60-80 1, a 80-200 9", "b@59! a@79<", ""},
		"a return from a version that hangs":   {"a 0-60 9, b 60-63 9, b 63-105 0, a 100-200 9", "b@59! a@99<", ""},
		"a canary replaces a canary":           {"a 0-200 9, b 60-90 1, c 90-200 1", "b@59 c@89", ""},
		"an old instance flaps":                {"a 0-60 9, b 60-200 9, a 62-63 1, a 80-82 1, a 100-101 9, a 198-200 1", "b@59", ""},
		"an old instance flaps in a rollout":   {"a 0-60 9, b 60-100 9, a 98-103 1, c 100-200 9", "b@59 c@99", ""},
		"a control beside one instance":        {"a 0-60 9, b 60-80 9, b 80-90 4.5, a 80-90 4.5, b 90-200 9", "b@59", ""},
		"scrapes fail in turn":                 {"a 0-60 8, a 60-80 4, a 82-200 4, b 60-82 4, b 84-200 4", "b@59", ""},
		"only an old instance is scraped":      {"a 0-60 9, a 60-200 1, b 60-80 8, b 100-200 8", "b@59", ""},
		"scrapes fail before the next version": {"a 0-60 9, a 60-83 1, b 60-80 8, c 83-200 8", "b@59 c@82", ""},
		"a canary runs during the end":         {"a 0-200 9, b 190-200 1", "b@189", ""},
	} {
		timeline := traceVersions(200, strings.Split(c.versions, ", ")...)
		got, notes := describeDeployments(timeline.listDeployments()), strings.Join(append(timeline.describeGaps(), timeline.describeSmallVersions()...), " ")
		if got != c.want || !strings.Contains(notes, c.wantNote) || c.wantNote == "" && notes != "" {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got, notes, c.want, c.wantNote)
		}
	}
}

func TestAControlsReplicaSetIsNoDeployment(t *testing.T) {
	timeline := timeline{label: "replicaset", isOfReplicaSets: true}
	for minute := range 100 {
		present := []rules.Sample{{Labels: map[string]string{"replicaset": "shop-5d9c7b8f64"}}}
		if minute >= 50 && minute < 60 {
			present = append(present, rules.Sample{Labels: map[string]string{"replicaset": "shop-" + controlmark.Hash("shop", "key")}})
		}
		timeline.addInstant(atMinute(minute), rules.QueryResult{Samples: present}, nil)
	}
	if got := describeDeployments(timeline.listDeployments()); got != "" {
		t.Errorf("got %q, want none", got)
	}
}

// Whatever the pace and the overlap, and however long ended series linger, the deployments that are found are those that happened.
func TestRandomHistoriesAreFoundAsTheyHappened(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		overlap, linger := random.IntN(6), 4*random.IntN(2)
		shortest, spread := 20, 40
		if seed%2 == 1 {
			overlap, shortest, spread = 0, 2, 8
		}
		versions, starts, bad := []string{"v0"}, []int{0}, map[string]bool{}
		for i := 1; i < 8; i++ {
			version := fmt.Sprint("v", i)
			if n := len(versions); n > 1 && !bad[versions[n-2]] && random.IntN(3) == 0 {
				version, bad[versions[n-1]] = versions[n-2], true
			}
			versions, starts = append(versions, version), append(starts, starts[i-1]+shortest+random.IntN(spread))
		}
		end := starts[7] + 60
		var lines []string
		for i, version := range versions {
			until := append(starts, end)[i+1] + overlap
			gone := until + linger
			if n := slices.Index(versions[i+1:], version); n >= 0 {
				gone = min(gone, starts[i+1+n])
			}
			lines = append(lines, fmt.Sprintf("%s %d-%d 5", version, starts[i], until), fmt.Sprintf("%s %d-%d 0", version, until, gone))
		}
		found := sortAndMarkRollbacks(traceVersions(end, lines...).listDeployments())
		isSame := len(found) == 7
		for i := 0; isSame && i < 7; i++ {
			d, version := found[i], versions[i+1]
			isSame = d.Event.Version == version && d.Event.OccurredAt.Equal(atMinute(starts[i+1]-1)) && d.isRollback() == slices.Contains(versions[:i+1], version) && (d.isRollback() || d.isBad() == bad[version])
		}
		if !isSame {
			t.Fatalf("seed %d: %v gave %s", seed, lines, describeDeployments(found))
		}
	}
}

// A version may get no request for minutes, and any scrape may fail.
func TestChanceAndFailedScrapesAreNoReturn(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		perMinute, shareOfNew := []int{1, 5, 20, 100}[seed%4], []float64{.3, .5, .9}[seed%3]
		lines := []string{fmt.Sprintf("a 0-10 %g", float64(perMinute)/60)}
		for minute := 10; minute < 60; minute++ {
			rates := map[bool]float64{}
			for range random.IntN(perMinute+1) + perMinute/2 {
				rates[random.Float64() < shareOfNew] += 1.0 / 60
			}
			for i, version := range []string{"a", "b"} {
				if minute == 10 || random.IntN(20) > 0 {
					lines = append(lines, fmt.Sprintf("%s %d-%d %g", version, minute, minute+1, rates[i == 1]))
				}
			}
		}
		if got := describeDeployments(traceVersions(60, lines...).listDeployments()); got != "b@9" {
			t.Errorf("seed %d, %d requests a minute, %g of them to b: got %s", seed, perMinute, shareOfNew, got)
		}
	}
}

func TestALateRollbackDoesNotMakeADeploymentBad(t *testing.T) {
	deploy := func(version string, minute int) Deployment {
		return Deployment{Event: rules.Deployment{Version: version, OccurredAt: atMinute(minute)}}
	}
	if got, want := describeDeployments([]Deployment{deploy("a", 0), deploy("b", 10), deploy("c", 3000), deploy("a", 6000), deploy("d", 7000), deploy("a", 20000)}), "a@0 b@10 c@3000! a@6000< d@7000 a@20000<"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
