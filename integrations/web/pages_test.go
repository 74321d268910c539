package web_test

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// newDashboardOfFakeDesk shows the desk's watch. Its question asks ana and bea.
func newDashboardOfFakeDesk(d *fakeDesk) *dashboard.Dashboard {
	return dashboard.New(dashboard.Sources{
		ListLanes: func(ctx context.Context) ([]watcher.LaneView, error) {
			view, err := d.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: "20"})
			view.Ruling = &authority.Ruling{}
			if q := view.Question; q != nil {
				q.State = &authority.Question{
					QuestionSeq: q.QuestionSeq, Votes: q.Votes, PeopleByGroup: map[string][]string{"oncall": {"ana", "bea"}},
					MatchedAuthority: rules.AuthorityClause{RequiredVotesByGroup: q.RequiredVotesByGroup},
				}
			}
			return []watcher.LaneView{{Lane: view.Lane, OpenWatch: &view}}, err
		},
		ReadWatch: func(context.Context, uint64) ([]watcher.Entry, error) { return nil, watcher.ErrNotFound },
		ListPlans: func() dashboard.PlanSet { return dashboard.PlanSet{} },
		History:   dashboard.NewHistory(time.Now()),
		Now:       time.Now,
	})
}

func TestEveryPageNeedsTheLoginThatIsConfigured(t *testing.T) {
	passwords := func(c *web.APIAndPagesConfig) { c.WebConfigFile = writeBasicAuthWebConfigFile(t) }
	provider := func(c *web.APIAndPagesConfig) { c.LoginService = newLoginService(&fakeIdentityProvider{}) }
	both := func(c *web.APIAndPagesConfig) { passwords(c); provider(c) }
	for name, configure := range map[string]func(*web.APIAndPagesConfig){"passwords": passwords, "provider": provider, "both": both} {
		b := newBrowser(t, startAPIServerAndReturnURL(t, newDeskWithQuestion(), func(c *web.APIAndPagesConfig) { configure(c); trustNamesFromLocalhost(c) }))
		for _, pattern := range dashboard.PagePatterns() {
			path := regexp.MustCompile(`{\w.*}`).ReplaceAllString(strings.TrimSuffix(strings.TrimPrefix(pattern, "GET "), "{$}"), "20")
			for _, headers := range []map[string]string{nil, {"Accept": "text/event-stream"}, {"Cookie": "bakewatch-as=ana"}, {"Authorization": "Basic YW5hOng="}} {
				for _, query := range []string{"", "?password", "?as=ana"} {
					response, _ := b.sendRequest(t, "GET", path+query, "", headers)
					if response.StatusCode != http.StatusUnauthorized && !strings.Contains(response.Header.Get("Location"), web.LoginPath) {
						t.Errorf("%s: %s%s with %v: %s", name, path, query, headers, response.Status)
					}
				}
			}
		}
	}
}

func TestClaimedNameCountsOnPagesOnlyWhereItCountsInTheAPI(t *testing.T) {
	for name, test := range map[string]struct {
		believesLocal bool
		header, value string
		counts        bool
	}{
		"from this machine":       {true, "Sec-Fetch-Site", "same-origin", true},
		"without believe_local":   {false, "Sec-Fetch-Site", "same-origin", false},
		"through a proxy":         {true, "X-Forwarded-For", "192.0.2.1", false},
		"from another port":       {true, "Sec-Fetch-Site", "same-site", false},
		"with a made-up password": {false, "Authorization", "Basic YW5hOng=", false},
	} {
		d := newDeskWithQuestion()
		b := newBrowser(t, startAPIServerAndReturnURL(t, d, func(c *web.APIAndPagesConfig) { c.TrustNamesFromLocalhost = test.believesLocal }))
		b.sendRequest(t, "POST", "/watches/20", "question=23&choice=keep", map[string]string{
			"Content-Type": "application/x-www-form-urlencoded", "Cookie": "bakewatch-as=ana", test.header: test.value,
		})
		if calls := d.copyRecordedCalls(); (len(calls) > 0) != test.counts {
			t.Errorf("%s: %q", name, calls)
		}
	}
}

func TestOtherSitesCannotChooseTheClaimedName(t *testing.T) {
	b := newBrowser(t, startAPIServerAndReturnURL(t, newDeskWithQuestion(), trustNamesFromLocalhost))
	for site, counts := range map[string]bool{"none": true, "same-origin": true, "same-site": false, "cross-site": false} {
		if response, _ := b.sendRequest(t, "GET", "/?as=ana", "", map[string]string{"Sec-Fetch-Site": site}); (len(response.Cookies()) > 0) != counts {
			t.Errorf("%s: cookies %v", site, response.Cookies())
		}
	}
}
