package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// The bodies of orders. The daemon refuses fields that it doesn't know, so it never carries out half of an order.
type (
	voteBody struct {
		QuestionSeq uint64               `json:"question"`
		Choice      authority.VoteChoice `json:"choice"`
		Terms       ceiling.Terms        `json:"terms,omitzero"`
		Reason      string               `json:"reason"`
	}
	watchOrderBody struct {
		Reason        string `json:"reason"`
		WholeRelease  bool   `json:"release,omitempty"`
		FromVersion   string `json:"from,omitempty"`
		ToVersion     string `json:"to,omitempty"`
		ChoosesTarget bool   `json:"choose,omitempty"`
		WithServices  string `json:"with,omitempty"`
	}
	armingBody struct {
		Service              string         `json:"service"`
		Reason               string         `json:"reason,omitempty"`
		AllowsUnknownService bool           `json:"force,omitempty"`
		DisarmDuration       rules.Duration `json:"for,omitempty"`
		ClearsDamage         bool           `json:"after_damage,omitempty"`
	}
)

// ListLanes implements watcher.Desk.
func (c *Client) ListLanes(ctx context.Context) ([]watcher.LaneView, error) {
	return c.listLanes(ctx, nil)
}

func (c *Client) listLanes(ctx context.Context, query url.Values) ([]watcher.LaneView, error) {
	var answer struct {
		Lanes []watcher.LaneView `json:"lanes"`
	}
	err := c.call(ctx, request{method: http.MethodGet, path: apiPath("watches"), query: query, isAnonymous: c.isTokenWithoutRead()}, &answer)
	return answer.Lanes, err
}

func (c *Client) isTokenWithoutRead() bool { return c.Caller.Source != "" && !c.Caller.MayRead }

// WithQueries is for watcher.ListLanes.
func (c *Client) WithQueries() watcher.Desk { return queryLister{c} }

type queryLister struct{ *Client }

func (l queryLister) ListLanes(ctx context.Context) ([]watcher.LaneView, error) {
	return l.listLanes(ctx, url.Values{"query": {"true"}})
}

// WithProtection lists only the protection of each lane, also of those that have a plan but no deployment.
func (c *Client) WithProtection() watcher.Desk { return protectionLister{c} }

type protectionLister struct{ *Client }

func (l protectionLister) ListLanes(ctx context.Context) (lanes []watcher.LaneView, _ error) {
	for {
		var page web.ProtectionPage
		r := request{method: http.MethodGet, path: apiPath("protection"), query: url.Values{"offset": {strconv.Itoa(len(lanes))}}, isAnonymous: l.Caller.Source != ""}
		if err := l.call(ctx, r, &page); err != nil {
			return nil, err
		}
		lanes = append(lanes, page.Lanes...)
		if !page.HasMore || len(page.Lanes) == 0 {
			return lanes, nil
		}
	}
}

// FetchBuild returns the build that the daemon named in Connect.
func (c *Client) FetchBuild(context.Context) (version.Build, error) { return c.Caller.Build, nil }

// ShowWatch implements watcher.Desk.
func (c *Client) ShowWatch(ctx context.Context, ref watcher.WatchRef) (view watcher.WatchView, err error) {
	r := newWatchRequest(http.MethodGet, ref, "")
	r.isAnonymous = c.isTokenWithoutRead()
	err = c.call(ctx, r, &view)
	return view, err
}

// newWatchRequest moves a name into the query if a proxy would read it as several parts of the path.
func newWatchRequest(method string, ref watcher.WatchRef, suffix string) request {
	name, query := ref.NumberEventIDOrService, url.Values{}
	if strings.Contains(name, "/") || strings.Trim(name, ".-") == "" {
		query.Set("ref", name)
		name = "-"
	}
	if ref.Environment != "" {
		query.Set("environment", ref.Environment)
	}
	if ref.CandidateVersion != "" {
		query.Set("candidate", ref.CandidateVersion)
	}
	if ref.SearchesJournal {
		query.Set("old", "true")
	}
	return request{method: method, path: apiPath("watches/" + url.PathEscape(name) + suffix), query: query}
}

// RecordVote implements watcher.Desk.
func (c *Client) RecordVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (view watcher.WatchView, err error) {
	body := voteBody{QuestionSeq: vote.QuestionSeq, Choice: vote.Choice, Reason: vote.Reason, Terms: vote.Terms}
	err = c.sendOrder(ctx, newWatchRequest(http.MethodPost, ref, "/answers"), vote.Proof, body, &view)
	return view, err
}

// CancelWatch implements watcher.Desk.
func (c *Client) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (view watcher.WatchView, err error) {
	err = c.sendOrder(ctx, newWatchRequest(http.MethodPost, ref, "/cancel"), by, watchOrderBody{Reason: reason}, &view)
	return view, err
}

// OpenRollbackQuestion implements watcher.Desk.
func (c *Client) OpenRollbackQuestion(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (view watcher.WatchView, err error) {
	body := watchOrderBody{Reason: reason, WholeRelease: ref.WholeRelease, FromVersion: ref.FromVersion, ToVersion: ref.ToVersion, ChoosesTarget: ref.ChoosesTarget, WithServices: ref.WithServices}
	err = c.sendOrder(ctx, newWatchRequest(http.MethodPost, ref, "/rollback"), by, body, &view)
	return view, err
}

// ReportFalseAlarm implements watcher.Desk.
func (c *Client) ReportFalseAlarm(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (view watcher.WatchView, err error) {
	err = c.sendOrder(ctx, newWatchRequest(http.MethodPost, ref, "/wrong"), by, watchOrderBody{Reason: reason}, &view)
	return view, err
}

// DisarmRollbacks implements watcher.Desk.
func (c *Client) DisarmRollbacks(ctx context.Context, order watcher.RollbackArmingOrder) error {
	return c.sendArmingOrder(ctx, "disarm", order)
}

// ArmRollbacks implements watcher.Desk.
func (c *Client) ArmRollbacks(ctx context.Context, order watcher.RollbackArmingOrder) error {
	return c.sendArmingOrder(ctx, "arm", order)
}

func (c *Client) sendArmingOrder(ctx context.Context, route string, order watcher.RollbackArmingOrder) error {
	body := armingBody{
		Service: cmp.Or(order.Service, watcher.AllServicesWildcard), Reason: order.DisarmedReason,
		AllowsUnknownService: order.AllowsUnknownService, DisarmDuration: order.DisarmDuration, ClearsDamage: order.ClearsDamage,
	}
	return c.sendOrder(ctx, request{method: http.MethodPost, path: apiPath(route)}, order.RequesterProof, body, &struct{}{})
}

// sendOrder sends by only as a claim, and only without credentials. Otherwise the daemon names the person.
func (c *Client) sendOrder(ctx context.Context, r request, by authority.IdentityProof, body, answer any) (err error) {
	if c.Caller.Source != "" {
		return c.newPersonRequiredError()
	}
	if r.body, err = json.Marshal(body); err != nil {
		return fmt.Errorf("encode the order: %w", err)
	}
	r.claimedName, r.onceOnly = by.Subject, "order"
	return c.call(ctx, r, answer)
}
