package plantest_test

import (
	"fmt"
	"strings"
	"testing"
)

func idle(from, until float64) mishap { return mishap{from: from, until: until, isIdle: true} }

func TestWhatAVersionAddsToAnOlderProblemIsItsOwn(t *testing.T) {
	older := failingBy(0.1).during(-15, never)
	goesBackTo := func(target mishap) []process {
		return []process{runs("1.0", longAgo, 0, target), runs("1.1", 0, 6, failingBy(0.7)), runs("1.0", 6, never, target)}
	}
	const limit = "[[rule]]\nkind = 'error-rate'\nmax = '2%'\n"
	runTimelines(t, map[string]timeline{
		"twice as bad": {[]process{runs("1.0", longAgo, 0, older), runs("1.1", 0, never, failingBy(0.2))}, "", "advance 8m\nexpect rollback 1.0"},
		"as bad":       {[]process{runs("1.0", longAgo, 0, older), runs("1.1", 0, never, older)}, "", "advance 9m\nexpect no rollback\nexpect pages 0"},
		"it was growing": {
			[]process{runs("1.0", longAgo, 0, failingBy(0.05).during(-8, -3), failingBy(0.1).during(-3, 0)), runs("1.1", 0, never, failingBy(0.15))},
			"",
			"advance 9m\nexpect no rollback",
		},
		"the older problem remains": {
			goesBackTo(failingBy(0.05)), limit, "advance 25m\nexpect rollback 1.0\nexpect message \"an older problem remains\" to=chat\nexpect no message topic=verified to=pager",
		},
		"a major outage remains": {goesBackTo(failingBy(0.3)), limit, "advance 25m\nexpect rollback 1.0\nexpect message topic=verified to=pager"},
	})
}

func TestAnIdleSlotHasNoUsers(t *testing.T) {
	smokeTests := []mishap{idle(longAgo, 12), {from: 9, until: 12, route: "/pay", failing: 1}}
	slots := func(afterSwitch ...mishap) []process {
		return []process{runs("1.0", longAgo, 0), runs("1.1", 0, never, idle(12, never)), runs("1.2", 9, never, append(smokeTests, afterSwitch...)...)}
	}
	const switches = "advance 12m\nannounce 1.2 by=eve service=shop strategy=blue-green\n"
	runTimelines(t, map[string]timeline{
		"healthy": {slots(), "", switches + "advance 12m\nexpect outcome passed\nexpect pages 0"},
		"broken":  {slots(failingBy(0.3).during(12, never)), "", switches + "advance 7m\nexpect rollback 1.1"},
	})
}

func TestAnEventForAFixEndsNoCheckOfARollback(t *testing.T) {
	const announcesFix = "advance 4m\nexpect rollback 1.0\nannounce 1.2 by=eve service=shop\n"
	runTimelines(t, map[string]timeline{
		"the rollback has changed nothing": {
			replacedAt(0, failingBy(0.3)), "", announcesFix + "advance 14m\nexpect message topic=verified to=pager\nexpect no message \"rolled 1.2 back\"",
		},
		"the fix appears": {
			[]process{runs("1.0", longAgo, 0), runs("1.1", 0, 5, failingBy(0.3)), runs("1.2", 5, never)}, "", announcesFix + "advance 14m\nexpect outcome passed",
		},
	})
}

func TestTheLastOfManyWaitingEventsIsJudged(t *testing.T) {
	events := "advance 2m\n"
	for n := range 18 {
		events += fmt.Sprintf("announce 2.%d by=eve service=shop\nadvance 15s\n", n)
	}
	runTimelines(t, map[string]timeline{
		"the one that serves breaks": {replacedAt(0, failingBy(0.3).during(7, never)), "", events + "advance 10m\nexpect message \"1.1\" topic=decided"},
		"it appears": {
			[]process{runs("1.0", longAgo, 0), runs("1.1", 0, 8), runs("2.17", 8, never)}, "", events + "advance 14m\nexpect message \"2.17 (production) passed\"",
		},
	})
}

func TestAReleaseThatReplacesNoInstance(t *testing.T) {
	const inStaging = "advance 32m\npassed 1.0 service=shop environment=staging\nannounce 1.2 by=eve service=shop environment=staging\n"
	reloads := func(mishaps ...mishap) []process { return []process{runs("", longAgo, never, mishaps...)} }
	runTimelines(t, map[string]timeline{
		"a hot reload passes":    {reloads(), "", "advance 32m\nexpect outcome passed\nexpect pages 0"},
		"a hot reload goes back": {reloads(failingBy(0.3).during(0, never)), "", "advance 7m\nexpect rollback 1.0"},
		"the series are also another environment's": {
			reloads(failingBy(0.3).during(32, never)), "", inStaging + "advance 9m\nexpect ruling ask\nexpect message \"the same series in production\"",
		},
	})
}

// loadLeak has a process of the version live from one minute to another. It is started anew after each life.
func loadLeak(version string, from, until, life int, growth float64) string {
	var requests, memory, starts []string
	for step := range 4 * (until - from) {
		age := step % (4 * life)
		requests, memory = append(requests, fmt.Sprint(150*age)), append(memory, fmt.Sprintf("%.0f", 2e8+growth*float64(age)/4))
		starts = append(starts, fmt.Sprint(1768219200+60*from+15*(step-age)))
	}
	text := "load 15s from -1h\n"
	for name, values := range map[string][]string{
		`http_requests_total{code="200", `: requests, "process_resident_memory_bytes{": memory, "process_start_time_seconds{": starts, "up{": {fmt.Sprint("1x", len(starts)-1)},
	} {
		text += fmt.Sprintf("  %sjob=\"shop\", version=%[2]q, instance=%[2]q} %s%s stale\n", name, version, strings.Repeat("_ ", 4*(from+60)), strings.Join(values, " "))
	}
	return text
}

func TestALeak(t *testing.T) {
	runInParallel(t, false)
	old := loadLeak("1.0", -60, 0, 999, 0)
	const (
		fails   = "load 15s\n  http_requests_total{code=\"500\", job=\"shop\", version=\"1.3\", instance=\"1.3\"} _x72 0+150x60\n"
		hurries = "advance 13m\nexpect message \"Memory keeps growing\"\nannounce 1.2 by=eve service=shop %s\nadvance 5m\nannounce 1.3 by=eve service=shop\nadvance 7m\n"
	)
	three := loadLeak("1.1", 0, 13, 999, 4e7) + loadLeak("1.2", 13, 18, 999, 0) + loadLeak("1.3", 18, 40, 999, 0) + fails
	for name, c := range map[string]struct{ loads, script string }{
		"comes back after a crash": {loadLeak("1.1", 0, 30, 8, 4e7), "advance 18m\nexpect rollback 1.0"},
		"may be in the target":     {three, fmt.Sprintf(hurries, "") + "expect ruling ask\nexpect message \"Nothing shows that 1.2 is free\""},
		"was fixed in the target":  {three, fmt.Sprintf(hurries, "label.fixes=1.1") + "expect rollback 1.2"},
	} {
		t.Run(name, func(t *testing.T) { timeline{script: c.script}.run(t, old+c.loads) })
	}
}

func TestRequestsThatEndWithTheOldProcess(t *testing.T) {
	stops := func(from float64) app {
		return app{name: "shop", routes: map[string]float64{"/push": 3}, restarts: []minutes{{-0.1, 0.1}}, answer: func(d *demand) {
			if d.minute > from {
				d.rate = 0
			}
		}}
	}
	busy, silent := app{name: "api", routes: map[string]float64{"/orders": 3}}, stops(0)
	silent.name, silent.restarts = "api", nil
	runAppStories(t, map[string]appStory{
		"others keep theirs": {apps: []app{stops(0), busy}, script: "advance 9m\nexpect rollback 1.0"},
		"others lose theirs": {apps: []app{stops(0), silent}, script: "advance 9m\nexpect no rollback"},
		"it is alone":        {apps: []app{stops(0)}, script: "advance 9m\nexpect ruling ask"},
		"they end later":     {apps: []app{stops(4), busy}, script: "advance 9m\nexpect no rollback"},
		"it is a slot":       {apps: []app{stops(0), busy}, labels: "strategy=blue-green", script: "advance 9m\nexpect no rollback"},
	})
}

func TestAMethodIsARouteWhereThereAreNone(t *testing.T) {
	runInParallel(t, false)
	load := func(version, from, method, code string, step int) string {
		return fmt.Sprintf("load 15s%s\n  http_requests_total{job=\"shop\", version=%[2]q, instance=%[2]q, method=%q, code=%q} 0+%dx240 stale\n", from, version, method, code, step)
	}
	usual := load("1.0", " from -1h", "GET", "200", 300) + load("1.0", " from -1h", "PUT", "200", 30) + load("1.1", "", "GET", "200", 300)
	for code, script := range map[string]string{"403": "expect ruling ask\nexpect message \"PUT\" to=pager", "200": "expect outcome passed"} {
		t.Run(code, func(t *testing.T) {
			timeline{script: "advance 11m\n" + script}.run(t, usual+load("1.1", "", "PUT", code, 30))
		})
	}
}
