package intake

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
)

// readAndPublishHTTPEvent publishes an authenticated event, unless check fails. The stream gets what was
// read, with its time, so a reload or a copy can't turn it into something else than the sender was told.
func (r *Receiver) readAndPublishHTTPEvent(ctx context.Context, e httpEvent, check func(rules.Deployment) error) (rules.Deployment, error) {
	event, readErr := e.config.EventReader().Read(e.Message, time.Now())
	deployment := event.Deployment
	if events.IsOwnEvent(deployment, r.Settings.AtStart.ClusterName) {
		readErr = &events.NothingToWatchError{Reason: "this Bakewatch sent the event itself"}
	}
	if _, isIgnored := errors.AsType[*events.NothingToWatchError](readErr); isIgnored {
		return deployment, readErr
	}
	err := r.publishSignedBodyOnlyOnce(ctx, e, func(firstArrival time.Time) error {
		if readErr != nil {
			return readErr
		}
		if deployment.OccurredAt.After(firstArrival) {
			deployment.OccurredAt = firstArrival.UTC()
		}
		if err := check(deployment); err != nil {
			return err
		}
		return r.publishAsSource(ctx, e, deployment)
	})
	return deployment, err
}

// encodeAsNativeEvent moves unknown fields into "extra", because at the top a field such as "state" has a meaning.
func encodeAsNativeEvent(deployment rules.Deployment) (subject string, data []byte, err error) {
	if len(deployment.UnknownFieldsByName) > 0 {
		extra, err := json.Marshal(deployment.UnknownFieldsByName)
		if err != nil {
			return "", nil, err
		}
		deployment.UnknownFieldsByName = map[string]json.RawMessage{"extra": extra}
	}
	return events.Encode(deployment)
}

func (r *Receiver) publishAsSource(ctx context.Context, e httpEvent, deployment rules.Deployment) error {
	if source := e.config.EventCatalog().SourceByName(e.SourceName); source != nil {
		if err := limitEventToSource(&deployment, source); err != nil {
			return err
		}
	}
	subject, data, err := encodeAsNativeEvent(withArgoLabel(deployment, e.Data))
	if err != nil {
		return err
	}
	headers, err := e.config.SignAsSource(e.SourceName, signing.SignedContent{Subject: subject, Body: data}, time.Now())
	if err != nil {
		return err
	}
	return r.Conn.PublishEvent(ctx, subject, headers, data)
}

// signedBodyRecord is what all replicas remember of a body with a valid signature.
type signedBodyRecord struct {
	FirstArrival time.Time `json:"at"`
	IsPublished  bool      `json:"published,omitempty"`
}

// publishSignedBodyOnlyOnce calls publish, unless that has succeeded for the same signed body. Tools such as GitHub sign
// no time, so their signatures never expire. The arrival is recorded first: after a refusal or a
// crash the body may come again, but never as a newer event.
func (r *Receiver) publishSignedBodyOnlyOnce(ctx context.Context, e httpEvent, publish func(firstArrival time.Time) error) error {
	if secret := e.config.Secrets[e.SourceName]; secret == nil || !secret.SignsBody() {
		return publish(e.StoredAt)
	}
	key, record := fmt.Sprintf("%s-%x", e.SourceName, sha256.Sum256(e.Data)), signedBodyRecord{FirstArrival: e.StoredAt}
	fact, err := r.Facts.Get(ctx, nats.FactKindSignedBody, key)
	if errors.Is(err, nats.ErrFactNotFound) {
		err = r.putSignedBodyRecord(ctx, key, record)
	} else if err == nil {
		err = json.Unmarshal(fact.Value, &record)
	}
	if err != nil {
		return err
	}
	if record.IsPublished {
		return unverifiedRequestError{http.StatusConflict, fmt.Errorf(
			"replay: the same signed body arrived at %s and is already stored; a new deployment needs another ID or time in its body", record.FirstArrival.UTC().Format(time.RFC3339))}
	}
	if err := publish(record.FirstArrival); err != nil {
		return err
	}
	record.IsPublished = true
	if err := r.putSignedBodyRecord(ctx, key, record); err != nil {
		r.Log.Warn("can't record that an event is stored; a copy would count as a repeat", "path", e.path, "err", err)
	}
	return nil
}

func (r *Receiver) putSignedBodyRecord(ctx context.Context, key string, record signedBodyRecord) error {
	value, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return r.Facts.PutExpiring(ctx, nats.FactKindSignedBody, key, value, nats.JournalMaxAge)
}

// describeMissingPlan returns a warning in full sentences, or "" if the deployment has a plan.
func (r *Receiver) describeMissingPlan(deployment rules.Deployment) string {
	if r.Partition.FindPlan(deployment) != nil || r.Partition.IsForeign(deployment.LaneID()) {
		return ""
	}
	return strings.TrimSpace(fmt.Sprintf("No plan matches %s in %s, so it isn't watched. %s", deployment.Service, deployment.Environment, r.Settings.Load().SuggestPlanFor(deployment)))
}
