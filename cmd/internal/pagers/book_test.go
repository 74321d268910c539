package pagers

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/internal/pagertest"
)

// describe marks an incident that is still open with "!".
func describe(state pagertest.PagerDutyState) string {
	var all []string
	for _, in := range state.Incidents {
		all = append(all, in.Summary+"="+in.Severity+map[bool]string{false: "!"}[in.IsResolved])
	}
	for _, change := range state.Changes {
		all = append(all, change+"=change")
	}
	return strings.Join(slices.Concat(all, state.Dropped, state.Refused), " ")
}

func TestWhatPagerDutyShows(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ news, withoutKey, withKey string }{
		{"recovery", "", ""},
		{"rollback", "rollback=change", "rollback=warning!"},
		{"rollback recovery", "rollback=change", "rollback=warning"},
		{"rescue", "rescue=change", "rescue=critical!"},
		{"outage rescue", "outage=critical rescue=change", "outage=critical! rescue=change"},
		{"rollback failure", "failure=critical! rollback=change", "rollback=warning! failure=critical!"},
		{"question reminder reminder decision", "question=critical decision=change", "question=critical decision=change"},
		{"question looking outage reminder", "question=critical! outage=critical!", "question=critical! outage=critical!"},
		{"question outage recovery question", "question=critical outage=critical question=critical!", "question=critical outage=critical question=critical!"},
	} {
		for hasKey, want := range map[bool]string{false: c.withoutKey, true: c.withKey} {
			s, pagerDuty := startPagerDuty(t, hasKey)
			for kind := range strings.FieldsSeq(c.news) {
				s.tell(7, kind)
				s.restart()
			}
			if got := describe(pagerDuty.State()); got != want {
				t.Errorf("%s, alert_on_rollback = %t: got %q, want %q", c.news, hasKey, got, want)
			}
		}
	}
}

func TestIncidentOfAnEarlierReleaseResolves(t *testing.T) {
	t.Parallel()
	s, pagerDuty := startPagerDuty(t, true)
	question := s.write(7, "question")
	if _, err := s.pager.Notify(t.Context(), question.Key, question.Message); err != nil { // without a book
		t.Fatal(err)
	}
	_, err := s.book.Deliver(t.Context(), s.pager, s.write(7, "recovery"), func() ([]News, error) { return []News{question}, nil })
	if got := describe(pagerDuty.State()); got != "question=critical" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestPagerThatLimitsItsRateGetsOneCallUntilItIsBack(t *testing.T) {
	t.Parallel()
	const services = 200
	s, pagerDuty := startPagerDuty(t, true)
	pagerDuty.FailWith(http.StatusTooManyRequests)
	for watch := range services {
		if s.deliver(s.write(watch, "outage")) == nil {
			t.Fatal("a page that was refused counts as delivered")
		}
	}
	if s.repeat() == nil || pagerDuty.State().Calls != services+1 {
		t.Errorf("%d calls", pagerDuty.State().Calls)
	}
	pagerDuty.FailWith(0)
	for range 2 {
		if err := s.repeat(); err != nil {
			t.Fatal(err)
		}
	}
	if got := pagerDuty.State(); len(got.Incidents) != services || got.Calls != 2*services+1 {
		t.Errorf("%d incidents after %d calls", len(got.Incidents), got.Calls)
	}
}

// The pager is down at times, the daemon restarts, and news is tried again late, or twice.
func TestNoPageIsLostAndNoneNotifiesTwice(t *testing.T) {
	t.Parallel()
	stories := []struct {
		news string
		open int
	}{
		{"question reminder looking outage", 2},
		{"question reminder decision recovery", 0},
		{"outage rescue recovery", 0},
		{"rollback recovery", 0},
		{"question decision failure", 1},
	}
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		s, pagerDuty := startPagerDuty(t, r.IntN(2) == 0)
		story := stories[r.IntN(len(stories))]
		var written []News
		for kind := range strings.FieldsSeq(story.news) {
			written = append(written, s.write(7, kind))
			for _, n := range []News{written[len(written)-1], written[r.IntN(len(written))]} {
				pagerDuty.FailWith([]int{0, http.StatusTooManyRequests, http.StatusBadGateway}[r.IntN(3)])
				_ = s.deliver(n) // the book makes up for it
				[]func(){s.restart, func() { _ = s.repeat() }, func() {}}[r.IntN(3)]()
			}
		}
		pagerDuty.FailWith(0)
		err, got := s.repeat(), describe(pagerDuty.State())
		if wrong := findWrongCount(got, story.news, story.open); wrong != "" || err != nil {
			t.Errorf("seed %d, %s: %s in %q, %v", seed, story.news, wrong, got, err)
		}
	}
}

func findWrongCount(got, news string, open int) string {
	if strings.Count(got, "!") != open {
		return "the number of open incidents"
	}
	for kind := range strings.FieldsSeq(news) {
		count, mustShow := strings.Count(got, kind+"="), slices.Contains([]string{"rollback", "decision", "rescue", "failure"}, kind)
		isLost := mustShow && count == 0
		if isLost || count > 1 {
			return "the number of " + kind
		}
	}
	return ""
}
