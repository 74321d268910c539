package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/loop"
)

// deadLetterReplayer handles refused events again, with the time and the rights that they arrived with.
type deadLetterReplayer struct {
	*Daemon
	owner *loop.Owner
}

func (r deadLetterReplayer) replayDeadLetter(ctx context.Context, letter nats.DeadLetter) (string, error) {
	replay := r.replayNATSEvent
	if letter.Path != "" {
		replay = r.replayHTTPEvent
	}
	d, err := replay(ctx, letter)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(fmt.Sprintf("Accepted %s %s in %s (%s). %s", d.Service, d.Version, d.Environment, d.Step, r.describeMissingPlan(d))), nil
}

func (r deadLetterReplayer) replayNATSEvent(ctx context.Context, letter nats.DeadLetter) (deployment rules.Deployment, err error) {
	if strings.Contains(letter.Reason, signing.ErrReplayed.Error()) {
		return deployment, errors.New(letter.Reason) // the ReplayDetector may have forgotten the first use
	}
	in, err := r.natsConn.ReadOriginalEvent(ctx, letter)
	if err != nil {
		return deployment, err
	}
	if deployment, err = r.parseDeploymentEvent(in); err != nil {
		return deployment, err
	}
	if deployment.OccurredAt.After(in.StoredAt) {
		deployment.OccurredAt = in.StoredAt // the sender's clock was ahead
	}
	if partition, err := r.claimLaneIfPlanned(ctx, deployment.LaneID()); err != nil {
		return deployment, err
	} else if partition != "" && partition != r.partitionName() {
		return deployment, fmt.Errorf("%s belongs to partition %s, so replay the event with --cluster %[2]s", deployment.LaneID(), partition)
	}
	if err := r.checkNoNewerDeployment(deployment); err != nil {
		return deployment, err
	}
	return deployment, r.handleDeploymentEvent(ctx, r.owner.SubmitDeploymentEvent, in)
}

func (r deadLetterReplayer) replayHTTPEvent(ctx context.Context, letter nats.DeadLetter) (rules.Deployment, error) {
	e, err := r.activeConfig.Load().authenticateHTTPDeadLetter(letter)
	if err != nil {
		return rules.Deployment{}, err
	}
	return r.readAndPublishHTTPEvent(ctx, e, r.checkNoNewerDeployment)
}

func (f *activeConfig) authenticateHTTPDeadLetter(letter nats.DeadLetter) (httpEvent, error) {
	query, _ := url.ParseQuery(letter.Headers.Get(queryHeader))
	e := httpEvent{events.Message{Query: query, Headers: letter.Headers, Data: letter.Body, StoredAt: letter.RefusedAt}, letter.Path, f}
	source := f.eventCatalog().SourceByPath(letter.Path)
	if source != nil {
		e.SourceName = source.Name
	}
	switch {
	case letter.IsUnverified:
		return e, fmt.Errorf("anyone could have sent this event, so send it again from your tool. It was refused with: %s", letter.Reason)
	case letter.Truncation != "":
		return e, fmt.Errorf("%s, so send the event again from your tool", letter.Truncation)
	case source == nil || !source.HasSecret():
		return e, f.checkPathWithoutSecret(letter.Path, nil)
	}
	signed, err := signing.VerifySignature(signedContentOfDeadLetter(letter), letter.Headers)
	if err != nil || f.findSourceByPublicKey(signed.PublicKey) != source {
		return e, fmt.Errorf("the event wasn't sent with the current secret of [events.%s], so send it again from your tool", source.Name)
	}
	e.StoredAt = signed.SignedAt
	return e, nil
}

// checkNoNewerDeployment is stricter than the lane, which would take an old event about the target of a
// running rollback as news that the target is live.
func (r deadLetterReplayer) checkNoNewerDeployment(d rules.Deployment) error {
	lanes, err := r.owner.ListLanesInDetail()
	for _, lane := range lanes {
		if lane.Lane == d.LaneID() && d.OccurredAt.Before(lane.LiveSince) {
			return fmt.Errorf("the event about %s %s is outdated, because %s went live after it", d.Service, d.Version, lane.LiveVersion)
		}
	}
	return err
}
