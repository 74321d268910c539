package remote

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// Announce posts a native event to the path of the token's source, and returns the daemon's warning, if any. It may
// send the event twice, because events with the same ID count once.
func (c *Client) Announce(ctx context.Context, event []byte) (warning string, err error) {
	if c.Caller.EventsPath == "" {
		return "", &Error{Kind: Misconfigured, text: fmt.Sprintf("[events.%s] has no path, so it takes no events over HTTP", c.Caller.Source), Hint: "give it a path in the config file"}
	}
	var answer web.EventResponse
	if err := c.call(ctx, request{method: http.MethodPost, path: c.Caller.EventsPath, body: event}, &answer); err != nil {
		return "", err
	}
	if answer.Event == nil {
		return "", &Error{Kind: Misconfigured, text: "the event wasn't stored: " + c.cleanDetail(answer.Detail), Hint: "use the token of an [events.NAME] without use or expressions"}
	}
	return c.cleanDetail(answer.Warning), nil
}

// AskReady asks whether the version may be deployed now. failsOpen says that the caller would go ahead without an answer.
func (c *Client) AskReady(ctx context.Context, d rules.Deployment, failsOpen bool) (answer watcher.ReadyAnswer, err error) {
	r, err := c.newPreparation("ready", events.Request{Deployment: d, FailsOpen: failsOpen})
	if err != nil {
		return answer, err
	}
	r.query.Set("gate", "none") // a no has status 200 too
	err = c.call(ctx, r, &answer)
	return answer, err
}

// ReportEvidence records d.Evidence for the version.
func (c *Client) ReportEvidence(ctx context.Context, d rules.Deployment) (receipt watcher.EvidenceReceipt, err error) {
	r, err := c.newPreparation("evidence", events.Request{Deployment: d})
	if err != nil {
		return receipt, err
	}
	r.onceOnly = "evidence"
	err = c.call(ctx, r, &receipt)
	return receipt, err
}

func (c *Client) newPreparation(route string, about events.Request) (request, error) {
	body, err := events.EncodeRequest(about)
	if err != nil {
		return request{}, fmt.Errorf("%w: %w", watcher.ErrInvalidRequest, err)
	}
	query := url.Values{}
	if c.Caller.Source != "" {
		query.Set("source", c.Caller.Source)
	}
	return request{method: http.MethodPost, path: apiPath(route), query: query, body: body}, nil
}
