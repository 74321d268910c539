//go:build long

package plantest_test

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/plantest"
)

var updatesGoldenPages = flag.Bool("update", false, "rewrite testdata/pages.golden")

// goldenCases are tests of scripts in testdata. Without names, all of the script's are taken.
var goldenCases = []struct {
	script string
	names  []string
}{
	{"life/pages", nil},
	{"life/pages-without-label", nil},
	{"life/instances", []string{"a crash loop is found by its start times", "another service that loses its instances makes a shared outage"}},
	{"life/work", []string{"a version that only answers probes pages within 3m, and never passes"}},
	{"life/route-latency", []string{"a small route gets slow"}},
	{"life/guards-of-time", []string{"a late outage ends by itself", "a first cold start fades"}},
	{"life/guards-of-place", []string{"one route broke just before", "a canary breaks what both versions use"}},
	{"life/guards-without-label", []string{"only the new instance fails"}},
	{"life/resources", []string{"a leak is found before it outgrows the old instance by far"}},
	{"life/gauges", []string{"it asks once the old version is gone"}},
}

// TestOnCallGetsTheGoldenPages shows what a pager gets, and the breaches that only the chat hears of. Read the diff as on-call would.
func TestOnCallGetsTheGoldenPages(t *testing.T) {
	runInParallel(t, false)
	var text strings.Builder
	for _, c := range goldenCases {
		script, err := plantest.ReadScript("testdata/" + c.script + plantest.FileExtension)
		if err != nil {
			t.Fatal(err)
		}
		script.Tests = slices.DeleteFunc(script.Tests, func(test *plantest.Test) bool { return c.names != nil && !slices.Contains(c.names, test.Name) })
		sent := runAndCheckPages(t, "testdata/life/bakewatch.toml", script)
		for _, test := range script.Tests {
			fmt.Fprintf(&text, "## %s\n\n%s", test.Name, formatPages(sent[test.Name]))
		}
	}
	const file = "testdata/pages.golden"
	if *updatesGoldenPages {
		if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, _ := os.ReadFile(file); string(want) != text.String() {
		t.Errorf("the pages have changed; run this test with -update, and read the diff of %s", file)
	}
}

func formatPages(sent []actions.Message) string {
	var text strings.Builder
	for _, m := range sent {
		isPaged := slices.ContainsFunc(sent, func(page actions.Message) bool {
			return page.Audience == actions.AudiencePage && page.Title == m.Title && page.At.Equal(m.At)
		})
		if m.Audience == actions.AudiencePage || !isPaged && (m.Topic == "ruled" || m.Topic == "decided") {
			fmt.Fprintf(&text, "%s %s: %s\n\n", m.At.Format("15:04:05"), m.Audience, strings.ReplaceAll(m.PlainText(), "\n", "\n    "))
		}
	}
	return text.String()
}

// lateTrouble is a release whose requests turn bad some minutes into its bake.
type lateTrouble struct {
	isOfLatency, isOfRoute, hasLabel, hasControl bool
	share                                        float64 // of the troubled routes
	onsetScrape                                  float64 // it may lie between two
}

const scrapesBefore, scrapesAfter = 120, 50

// series returns the counters of a version that serves from one scrape to another.
func (l lateTrouble) series(r *rand.Rand, version string, from, to int) (lines string) {
	for _, route := range []string{"/list", "/pay"} {
		var all, good, bad string
		var allSum, badSum float64
		for scrape := from; scrape <= to; scrape++ {
			share, requests := 0.002, math.Round(300+17*r.NormFloat64())
			if version != "1.0" && (route == "/pay" || !l.isOfRoute) {
				share += (l.share - share) * min(1, max(0, float64(scrape)-l.onsetScrape))
			}
			allSum += requests
			badSum += min(requests, max(0, math.Round(share*requests+math.Sqrt(share*(1-share)*requests)*r.NormFloat64())))
			all, good, bad = fmt.Sprint(all, " ", allSum), fmt.Sprint(good, " ", allSum-badSum), fmt.Sprint(bad, " ", badSum)
		}
		add := func(name, label, values string) {
			lines += fmt.Sprintf("  %s{job=\"shop\", version=%q, path=%q, %s}%s%s stale\n", name, version, route, label, strings.Repeat(" _", from+scrapesBefore), values)
		}
		if !l.isOfLatency {
			add("http_requests_total", `code="200"`, good)
			add("http_requests_total", `code="500"`, bad)
			continue
		}
		add("http_requests_total", `code="200"`, all)
		add("http_request_duration_seconds_bucket", `le="0.25"`, good)
		add("http_request_duration_seconds_bucket", `le="2.5"`, all)
		add("http_request_duration_seconds_bucket", `le="+Inf"`, all)
	}
	return lines
}

func (l lateTrouble) script(r *rand.Rand) string {
	plan, series := "unversioned", l.series(r, "any", -scrapesBefore, scrapesAfter)
	if l.hasLabel {
		oldEnd := 0
		if l.hasControl {
			oldEnd = scrapesAfter
		}
		plan, series = "shop", l.series(r, "1.0", -scrapesBefore, oldEnd)+l.series(r, "1.1", 1, scrapesAfter)
	}
	return fmt.Sprintf("plan plans/%s.toml\npassed 1.0\ntest late\nload 15s from -30m\n%sannounce 1.1 by=eve\nadvance 12m\nexpect message to=pager\n", plan, series)
}

var toldSharePattern = regexp.MustCompile(`\): (/pay )?[^%]*?([\d.]+)%[^(]*\([\d,]+ of`)

func TestPageTellsTheShareSinceTheOnset(t *testing.T) {
	runInParallel(t, false)
	for seed := range uint64(12) {
		r := rand.New(rand.NewPCG(seed, 53))
		l := lateTrouble{isOfLatency: seed%2 == 1, isOfRoute: seed/2%2 == 1, hasLabel: seed/4 > 0, hasControl: seed/4 > 1}
		l.share, l.onsetScrape = min(1, 0.15+r.Float64()), 24+8*r.Float64()
		script, err := plantest.ParseScript("testdata/life/drawn.plantest", l.script(r))
		if err != nil {
			t.Fatal(err)
		}
		told := 0
		for _, m := range runAndCheckPages(t, "testdata/life/bakewatch.toml", script)["late"] {
			match := toldSharePattern.FindStringSubmatch(m.Title)
			if match == nil || m.Topic != "ruled" && m.Topic != "decided" {
				continue
			}
			want := l.share
			if namesRoute := match[1] != ""; l.isOfRoute && !namesRoute {
				want /= 2
			}
			told++
			if percent, _ := strconv.ParseFloat(match[2], 64); math.Abs(percent/100-want) > 0.15*want {
				t.Errorf("%+v: the share is %.2f, but the page says: %s", l, want, m.Title)
			}
		}
		if told == 0 {
			t.Errorf("%+v: no message tells a share", l)
		}
	}
}
