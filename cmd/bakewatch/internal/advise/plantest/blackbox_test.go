package plantest_test

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// probed is a target of the blackbox exporter. Its times are in minutes after the test begins.
type probed struct {
	name, job   string
	every       float64 // 0: 15s
	until       float64 // 0: never
	failures    []downtime
	certificate float64 // when it expires; 0: it has none
}

type downtime struct {
	from, until float64
	status      int
}

func probe(name string, failures ...downtime) probed { return probed{name: name, failures: failures} }

func (p probed) load() string {
	const beginOfTests = 1768219200
	every := cmp.Or(p.every, 0.25)
	var successes, statuses, certificates []string
	for minute := float64(longAgo); minute < cmp.Or(p.until, never); minute += every {
		success, status := 1, 200
		for _, o := range p.failures {
			if o.from <= minute && minute < o.until {
				success, status = 0, o.status
			}
		}
		successes, statuses = append(successes, strconv.Itoa(success)), append(statuses, strconv.Itoa(status))
		if p.certificate != 0 && status != 0 {
			certificates = append(certificates, strconv.Itoa(beginOfTests+int(60*p.certificate)))
		}
	}
	labels := fmt.Sprintf(`{job=%q, service=%q, instance="https://%[2]s.example.com/"}`, cmp.Or(p.job, "blackbox"), p.name)
	return fmt.Sprintf("load %.0fs from %dm1s\n  probe_success%s %s stale\n  probe_http_status_code%[3]s %[5]s stale\n  probe_ssl_earliest_cert_expiry%[3]s _ %[6]s stale\n",
		60*every, longAgo, labels, strings.Join(successes, " "), strings.Join(statuses, " "), strings.Join(certificates, " "))
}

type probedTimeline struct {
	processes    []process
	probes       []probed
	plan, script string
}

func runProbed(t *testing.T, timelines map[string]probedTimeline) {
	t.Helper()
	runInParallel(t, false)
	for name, line := range testsize.Cases(timelines) {
		loads := ""
		for _, p := range line.probes {
			loads += p.load()
		}
		t.Run(name, func(t *testing.T) { timeline{line.processes, line.plan, line.script}.run(t, loads) })
	}
}

const (
	withProbe       = "blackbox = 'probe_success{service=\"$service\"}'\n"
	onlyProbed      = "preset = 'blackbox'\n"
	staysAtQuestion = "expect ruling ask\nadvance 20m\nexpect no rollback"
)

var (
	blog     = probe("blog")
	isSilent = mishap{until: never, isIdle: true}
)

func broken(status int) downtime { return downtime{0, never, status} }

func releases(m ...mishap) []process { return []process{original, runs("1.1", 0, never, m...)} }

func asksBecause(reason string) string {
	return fmt.Sprintf("advance 5m\nexpect message %q to=pager\n%s", reason, staysAtQuestion)
}

func TestProbeIsSecondSignal(t *testing.T) {
	runProbed(t, map[string]probedTimeline{
		"refusals go back": {
			processes: releases(refusingBy(0.6)), probes: []probed{probe("shop", broken(429)), blog}, plan: withProbe,
			script: "advance 3m\nexpect rollback 1.0\nexpect message \"fails with status 429\" to=pager\nexpect pages 1",
		},
		"silence goes back": {
			processes: releases(isSilent), probes: []probed{probe("shop", broken(400)), blog}, plan: withProbe,
			script: "advance 3m30s\nexpect rollback 1.0\nexpect pages 1",
		},
		"the rollback is verified by the probe too": {
			processes: []process{original, runs("1.1", 0, 3.25, isSilent), runs("1.0", 3.25, never)},
			probes:    []probed{probe("shop", downtime{0, 3.25, 400}), blog}, plan: withProbe,
			script: "advance 3m30s\nexpect rollback 1.0\nadvance 5m\nexpect message \"has recovered\" to=chat",
		},
		"refusals beside a probe that is well only ask": {
			processes: releases(refusingBy(0.6)), probes: []probed{probe("shop"), blog}, plan: withProbe, script: "advance 5m\n" + staysAtQuestion,
		},
		"a probe alone only asks": {
			processes: releases(), probes: []probed{probe("shop", broken(404)), blog}, plan: withProbe, script: asksBecause("A probe alone"),
		},
		"unless the plan says so": {
			processes: releases(), probes: []probed{probe("shop", broken(404)), blog},
			plan: withProbe + "rule = [{ name = 'blackbox', severity = 'critical' }]", script: "advance 3m30s\nexpect rollback 1.0",
		},
		"a probe in shadow mode confirms nothing": {
			processes: releases(isSilent), probes: []probed{probe("shop", broken(400)), blog},
			plan: withProbe + "rule = [{ name = 'blackbox', mode = 'shadow' }]", script: "advance 5m\n" + staysAtQuestion,
		},
		"a shared proxy fails": {
			processes: releases(isSilent), probes: []probed{probe("shop", broken(0)), probe("wiki", broken(502)), blog}, plan: withProbe,
			script: "advance 5m\n" + staysAtQuestion,
		},
		"a shared proxy fails, and only one service behind it is probed": {
			processes: append(releases(isSilent), process{"wiki", "7", longAgo, never, []mishap{isSilent}}),
			probes:    []probed{probe("shop", broken(0)), blog}, plan: withProbe, script: "advance 5m\n" + staysAtQuestion,
		},
		"the prober stops while it fails": {
			processes: releases(isSilent), probes: []probed{{name: "shop", until: 0.9, failures: []downtime{broken(0)}}, blog}, plan: withProbe,
			script: "advance 5m\n" + staysAtQuestion,
		},
		"a healthy version passes": {
			processes: releases(), probes: []probed{probe("shop", downtime{0, 1, 0}), blog}, plan: withProbe,
			script: "advance 11m\nexpect outcome passed\nexpect pages 0",
		},
		"a probe that always failed holds nothing back": {
			processes: releases(), probes: []probed{probe("shop", downtime{longAgo, never, 401}), blog}, plan: withProbe,
			script: "advance 11m\nexpect outcome passed\nexpect pages 0\nexpect message \"says nothing about this version\"",
		},
		"and confirms nothing": {
			processes: releases(isSilent), probes: []probed{probe("shop", downtime{longAgo, never, 401}), blog}, plan: withProbe,
			script: "advance 5m\n" + staysAtQuestion,
		},
	})
}

func TestProbeProtectsServiceWithoutMetrics(t *testing.T) {
	var flapping []downtime
	for minute := 0.0; minute < 30; minute += 0.75 {
		flapping = append(flapping, downtime{minute, minute + 0.5, 502})
	}
	timelines := map[string]probedTimeline{
		"it goes back": {
			probes: []probed{probe("shop", downtime{0, 3.25, 502}), blog},
			script: "advance 3m\nexpect rollback 1.0\nexpect pages 1\nadvance 4m\nexpect message \"has recovered\" to=chat",
		},
		"the rollback doesn't help": {
			probes: []probed{probe("shop", broken(502)), blog},
			script: "advance 3m\nexpect rollback 1.0\nadvance 12m\nexpect message topic=verified to=pager" + hasNotRecovered,
		},
		"a probe of each minute": {
			probes: []probed{{name: "shop", every: 1, failures: []downtime{broken(0)}}, blog}, script: "advance 4m\nexpect rollback 1.0",
		},
		"another fails in another way": {
			probes: []probed{probe("shop", broken(400)), probe("wiki", broken(0)), blog}, script: "advance 3m\nexpect rollback 1.0",
		},
		"another has failed for long": {
			probes: []probed{probe("shop", broken(0)), probe("wiki", downtime{-15, never, 0}), blog}, script: "advance 3m\nexpect rollback 1.0",
		},
		"a gap at the cutover passes": {
			probes: []probed{probe("shop", downtime{0, 1.5, 0}), blog}, script: "advance 11m\nexpect outcome passed\nexpect pages 0",
		},
		"a failure that ends passes with a remark": {
			probes: []probed{probe("shop", downtime{4, 7, 0}), blog}, script: "advance 25m\nexpect outcome passed\nexpect message \"succeeds again\"\nexpect no rollback",
		},
		"the prober loses its network": {
			probes: []probed{probe("shop", broken(0)), probe("blog", broken(0))}, script: asksBecause("the prober or a proxy"),
		},
		"one of two probers does": {
			probes: []probed{probe("shop", broken(0)), {name: "shop", job: "far"}, blog}, script: asksBecause("Another probe of the same address"),
		},
		"the prober stops": {
			probes: []probed{{name: "shop", until: 1}, {name: "blog", until: 1}}, script: "advance 35m\nexpect no rollback\nexpect outcome undecided",
		},
		"no other service is probed": {probes: []probed{probe("shop", broken(0))}, script: asksBecause("No probe of another service")},
		"a certificate expires": {
			probes: []probed{{name: "shop", certificate: 0.1, failures: []downtime{broken(0)}}, blog}, script: asksBecause("certificate expired"),
		},
		"a certificate that is valid excuses nothing": {
			probes: []probed{{name: "shop", certificate: 9999, failures: []downtime{broken(0)}}, blog}, script: "advance 3m\nexpect rollback 1.0",
		},
		"it began before":    {probes: []probed{probe("shop", downtime{-2, never, 0}), blog}, script: asksBecause("before the deployment")},
		"it began late":      {probes: []probed{probe("shop", downtime{5, never, 0}), blog}, script: "advance 4m\n" + asksBecause("after the rollout")},
		"it had an outage":   {probes: []probed{probe("shop", downtime{-14, -10, 0}, broken(0)), blog}, script: asksBecause("steadily well")},
		"it flaps":           {probes: []probed{probe("shop", flapping...), blog}, script: asksBecause("now and then")},
		"it has failed long": {probes: []probed{probe("shop", downtime{-12, never, 0}), blog}, script: "advance 5m\nexpect ruling notify\nadvance 30m\nexpect no rollback"},
		"it always failed":   {probes: []probed{probe("shop", downtime{longAgo, never, 401}), blog}, script: "advance 35m\nexpect no rollback\nexpect outcome undecided"},
		"it runs every five minutes": {
			probes: []probed{{name: "shop", every: 5, failures: []downtime{broken(0)}}, blog}, script: "advance 12m\n" + staysAtQuestion,
		},
		"it is well every five minutes": {probes: []probed{{name: "shop", every: 5}, blog}, script: "advance 11m\nexpect outcome passed\nexpect pages 0"},
	}
	for name, line := range timelines {
		line.plan = onlyProbed
		timelines[name] = line
	}
	runProbed(t, timelines)
}
