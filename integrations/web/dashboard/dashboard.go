package dashboard

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/bakewatch/bakewatch/internal/logpattern"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/week"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// WatchPathPrefix and a watch's number are the path of its page.
const WatchPathPrefix = "/watches/"

const pageTimeout = 10 * time.Second

type pageBuilder func(*Dashboard, pageRequest) (page, error)

var pageBuildersByPattern = map[string]pageBuilder{
	"GET /{$}":             (*Dashboard).buildNowPage,
	"GET /watches/{watch}": (*Dashboard).buildWatchPage,

	"GET /watches/{watch}/rollback": (*Dashboard).buildRollbackPage,
	"GET /watches/{watch}/pass":     (*Dashboard).buildEarlyPassPage,
	"GET /watches/{watch}/wrong":    (*Dashboard).buildFalseAlarmPage,

	"GET /services":              (*Dashboard).buildServicesPage,
	"GET /services/{service...}": (*Dashboard).buildServicePage,
	"GET /plans":                 (*Dashboard).buildPlansPage,
	"GET /report":                (*Dashboard).buildReportPage,
	"GET /releases":              (*Dashboard).buildReleasesPage,
	"GET /releases.csv":          (*Dashboard).buildReleasesCSV,
	"GET /releases/{release...}": (*Dashboard).buildReleasePage,
}

// Sources provide what the pages show. None of them may wait for the loop that judges deployments.
type Sources struct {
	// ListLanes returns all lanes, and their open watches with plan, deployment and curves.
	ListLanes func(context.Context) ([]watcher.LaneView, error)
	// ListEnvironments returns a lane and its like in other environments, or nil on a standby. It is optional.
	ListEnvironments func(rules.LaneID) []*watcher.Lane
	// ReleaseOf returns the parts of a watch's release as they stand now, or nil. It is optional.
	ReleaseOf func(watcher.WatchView) *release.Whole
	// NamePods puts the real pods into the queries that a watch shows. It is optional.
	NamePods func(watcher.WatchView) watcher.WatchView
	// OfferRollback says what an order to roll back a lane's live version would do, or returns nil. It is optional.
	OfferRollback func(context.Context, rules.LaneID) *watcher.RollbackOffer
	// ReadWatch returns the journal entries from a watch's first to the next watch's first, or watcher.ErrNotFound.
	ReadWatch func(ctx context.Context, watch uint64) ([]watcher.Entry, error)
	// CountChanges returns a number that grows when something happens to a watch.
	CountChanges func(context.Context) (uint64, error)
	// QueryURL returns where people can run a query at one instant, or "".
	QueryURL func(prometheusName, query string, at time.Time) string
	// ListPlans returns the plans in force.
	ListPlans func() PlanSet
	// AssessProtection says what would happen to a bad release, or returns nil. It is optional.
	AssessProtection func(rules.LaneID) *watcher.Protection
	// ForecastLanes is used instead, if it is set. It gets all lanes of a page at once, and may wait for other servers.
	ForecastLanes func(context.Context, []rules.LaneID) map[rules.LaneID]*watcher.Protection
	// GlanceAtLanes is used for a list instead, if it is set. It asks no other server.
	GlanceAtLanes func(context.Context, []rules.LaneID) map[rules.LaneID]*watcher.Protection
	// FindLogErrors returns what a watch's logs say, with whole lines only if the person may read them. It is optional.
	FindLogErrors func(watch uint64, loggedInPerson string) (f logpattern.Finding, hasWholeLines bool)
	// ShowWeek returns what is known of a lane's last week. It may start a read only if a person has opened the page. It is optional.
	ShowWeek func(id rules.LaneID, isOpened bool) week.View
	// FindSeenVersions returns what Prometheus says of lanes without a release. Their environment may be empty. It is optional.
	FindSeenVersions func([]rules.LaneID) map[rules.LaneID]week.SeenVersions
	// ListRefusals returns the events that were refused lately, the newest first. It is optional.
	ListRefusals func() []Mistake
	// History must be fed with the journal's entries.
	History *History
	// Now returns the time, in the zone that the pages show.
	Now func() time.Time
}

// Viewer is who looks at a page. It decides which buttons are shown, never whether a vote counts.
type Viewer struct {
	Person       string // empty: not known
	CanLogOut    bool
	LoginLink    string // for a viewer who isn't known; empty if there is no way to log in
	CanClaimName bool   // any name is believed, because the request comes from this machine
	OnlyQuestion uint64 // set if the person is known by a link, which answers only this question
	VoteRefusal  string // why the vote that led to this page didn't count, in full sentences

	// LoggedInPerson is proven by this request, unlike Person. It is only set if that asks for whole lines of logs.
	LoggedInPerson string
}

// Dashboard serves the pages. It is safe for concurrent use.
type Dashboard struct {
	Sources
	recentlyReadWatches *lru.Cache[watchRevision, []watcher.Entry]
}

type pageRequest struct {
	*http.Request
	viewer Viewer
	now    time.Time
}

// isLiveUpdate reports whether an open page asks for itself again, so that no person waits.
func (r pageRequest) isLiveUpdate() bool { return r.Header.Get("HX-Request") != "" }

// New returns a dashboard that shows the sources.
func New(sources Sources) *Dashboard {
	cache, _ := lru.New[watchRevision, []watcher.Entry](32) // fails only without a size
	return &Dashboard{sources, cache}
}

// PagePatterns lists the pages as patterns of an http.ServeMux.
func PagePatterns() []string { return slices.Sorted(maps.Keys(pageBuildersByPattern)) }

// ServePage serves a request that matched one of PagePatterns, or the form of such a page. If it returns an error, it has written nothing.
func (d *Dashboard) ServePage(w http.ResponseWriter, r *http.Request, viewer Viewer) error {
	return d.servePageOrChanges(w, r, viewer, pageBuildersByPattern[strings.Replace(r.Pattern, "POST ", "GET ", 1)])
}

// ServeWatchPage is ServePage for the page of a watch, under any path.
func (d *Dashboard) ServeWatchPage(w http.ResponseWriter, r *http.Request, viewer Viewer, watch string) error {
	r.SetPathValue("watch", watch)
	return d.servePageOrChanges(w, r, viewer, (*Dashboard).buildWatchPage)
}

// servePageOrChanges has one address for both, so that whoever may see a page may also hear of changes.
func (d *Dashboard) servePageOrChanges(w http.ResponseWriter, r *http.Request, viewer Viewer, build pageBuilder) error {
	if r.Header.Get("Accept") == eventStreamType {
		d.streamChanges(r.Context(), w)
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
	defer cancel()
	request := pageRequest{r.WithContext(ctx), viewer, d.Now()}
	built, err := build(d, request)
	if err != nil {
		return err
	}
	status := http.StatusOK
	if viewer.VoteRefusal != "" {
		status = http.StatusUnprocessableEntity
	}
	return writePage(w, request, status, built)
}
