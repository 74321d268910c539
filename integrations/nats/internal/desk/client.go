package desk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/watcher"
)

// ErrNoDaemonResponse says that NATS is reachable, but no daemon is active on it.
var ErrNoDaemonResponse = errors.New("no active bakewatch daemon on this NATS server")

type client struct {
	nc                *nats.Conn
	signingKey        *signing.PrivateKey // nil: requests aren't signed
	signedClusterName string              // empty: the daemon's
	partition         string              // empty: the daemon without partitions
	listsQueries      bool
	listsProtection   bool
}

// NewClient returns a client for the Desk of the active daemon. Its errors wrap the same
// sentinel errors as the daemon's (such as watcher.ErrNotFound), or ErrNoDaemonResponse. Requests
// aren't signed, so the only possible proof of identity is a local name.
func NewClient(nc *nats.Conn) watcher.Desk { return client{nc: nc} }

// NewSigningClient is like NewClient, but signs the requests that change something. The
// daemon identifies the person by the key and ignores other proofs. If cluster is empty, the
// client asks the daemon for it.
func NewSigningClient(nc *nats.Conn, key signing.PrivateKey, cluster string) watcher.Desk {
	return client{nc: nc, signingKey: &key, signedClusterName: cluster}
}

// FetchSignatureRequirements asks the active daemon whether to sign, and for which
// cluster. It returns ErrNoDaemonResponse if there is none.
func FetchSignatureRequirements(ctx context.Context, nc *nats.Conn) (ClientSignatureRequirements, error) {
	return sendUnsignedRequest[ClientSignatureRequirements](ctx, client{nc: nc}, methodClientSignatureRequirements, emptyRequestOrReply{})
}

// WithQueries is for watcher.ListLanes.
func (d client) WithQueries() watcher.Desk {
	d.listsQueries = true
	return d
}

// WithProtection lists only the protection of each lane, also of those that have a plan but no deployment.
func (d client) WithProtection() watcher.Desk {
	d.listsProtection = true
	return d
}

func (d client) ListLanes(ctx context.Context) ([]watcher.LaneView, error) {
	var lanes []watcher.LaneView
	r := listLanesRequest{WantsQueries: d.listsQueries, WantsProtection: d.listsProtection}
	for {
		page, err := sendUnsignedRequest[listLanesReply](ctx, d, methodListLanes, r)
		if err != nil {
			return nil, err
		}
		lanes = append(lanes, page.Lanes...)
		if !page.HasMore || len(page.Lanes) == 0 {
			return lanes, nil
		}
		r.AfterLane = &lanes[len(lanes)-1].Lane
	}
}

func (d client) ShowWatch(ctx context.Context, ref watcher.WatchRef) (watcher.WatchView, error) {
	return sendUnsignedRequest[watcher.WatchView](ctx, d, methodShowWatch, showWatchRequest{WatchRef: ref})
}

func (d client) RecordVote(ctx context.Context, ref watcher.WatchRef, vote authority.Vote) (watcher.WatchView, error) {
	by := vote.Proof
	vote.Person, vote.Proof = "", authority.IdentityProof{}
	return sendRequestSignedIfKeySet[watcher.WatchView](ctx, d, methodRecordVote, by, voteRequest{unsignedRequestSenderInfo: newUnsignedRequestSenderInfo(by), WatchRef: ref, Vote: vote})
}

func (d client) CancelWatch(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return sendRequestSignedIfKeySet[watcher.WatchView](ctx, d, methodCancelWatch, by, watchActionRequest{unsignedRequestSenderInfo: newUnsignedRequestSenderInfo(by), WatchRef: ref, Reason: reason})
}

func (d client) OpenRollbackQuestion(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return sendRequestSignedIfKeySet[watcher.WatchView](ctx, d, methodRequestRollback, by, watchActionRequest{unsignedRequestSenderInfo: newUnsignedRequestSenderInfo(by), WatchRef: ref, Reason: reason})
}

func (d client) ReportFalseAlarm(ctx context.Context, ref watcher.WatchRef, by authority.IdentityProof, reason string) (watcher.WatchView, error) {
	return sendRequestSignedIfKeySet[watcher.WatchView](ctx, d, methodReportFalseAlarm, by, watchActionRequest{unsignedRequestSenderInfo: newUnsignedRequestSenderInfo(by), WatchRef: ref, Reason: reason})
}

func (d client) DisarmRollbacks(ctx context.Context, order watcher.RollbackArmingOrder) error {
	_, err := sendRequestSignedIfKeySet[emptyRequestOrReply](ctx, d, methodDisarmRollbacks, order.RequesterProof, newRollbackArmingRequest(order))
	return err
}

func (d client) ArmRollbacks(ctx context.Context, order watcher.RollbackArmingOrder) error {
	_, err := sendRequestSignedIfKeySet[emptyRequestOrReply](ctx, d, methodArmRollbacks, order.RequesterProof, newRollbackArmingRequest(order))
	return err
}

func newRollbackArmingRequest(order watcher.RollbackArmingOrder) rollbackArmingRequest {
	return rollbackArmingRequest{unsignedRequestSenderInfo: newUnsignedRequestSenderInfo(order.RequesterProof), Service: order.Service, Reason: order.DisarmedReason, AllowsUnknownService: order.AllowsUnknownService, ClearsDamage: order.ClearsDamage, DisarmDuration: order.DisarmDuration}
}

func newUnsignedRequestSenderInfo(by authority.IdentityProof) unsignedRequestSenderInfo {
	if by.Method != authority.AuthClaimedLocalName {
		return unsignedRequestSenderInfo{}
	}
	return unsignedRequestSenderInfo{SenderName: by.Subject}
}

// sendUnsignedRequest sends an unsigned request, which must not change anything.
func sendUnsignedRequest[Reply any](ctx context.Context, d client, method string, request any) (reply Reply, err error) {
	msg, err := d.newUnsignedRequestMessage(method, request)
	if err != nil {
		return reply, err
	}
	return sendAndDecodeReply[Reply](ctx, d.nc, method, msg)
}

// sendRequestSignedIfKeySet signs the request if the client has a key.
func sendRequestSignedIfKeySet[Reply any](ctx context.Context, d client, method string, by authority.IdentityProof, request any) (reply Reply, err error) {
	if d.signingKey == nil && by.Method != authority.AuthClaimedLocalName {
		return reply, fmt.Errorf("request %q: an identity proven by %s can't be sent over NATS; sign with a key", method, by.Method)
	}
	msg, err := d.newUnsignedRequestMessage(method, request)
	if err != nil {
		return reply, err
	}
	if err := d.signMessageIfKeySet(ctx, msg); err != nil {
		return reply, fmt.Errorf("sign request %q: %w", method, err)
	}
	return sendAndDecodeReply[Reply](ctx, d.nc, method, msg)
}

func (d client) signMessageIfKeySet(ctx context.Context, msg *nats.Msg) error {
	if d.signingKey == nil {
		return nil
	}
	cluster := cmp.Or(d.partition, d.signedClusterName)
	if cluster == "" {
		info, err := FetchSignatureRequirements(ctx, d.nc)
		if err != nil {
			return err
		}
		cluster = info.ClusterName
	}
	headers, err := d.signingKey.Sign(signing.SignedContent{Cluster: cluster, Subject: msg.Subject, Body: msg.Data}, time.Now())
	msg.Header = headers
	return err
}

func (d client) newUnsignedRequestMessage(method string, request any) (*nats.Msg, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, fmt.Errorf("encode request %q: %w", method, err)
	}
	return &nats.Msg{Subject: apiSubject(d.partition, method), Data: body}, nil
}

func sendAndDecodeReply[Reply any](ctx context.Context, nc *nats.Conn, method string, msg *nats.Msg) (reply Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	received, err := nc.RequestMsgWithContext(ctx, msg)
	if errors.Is(err, nats.ErrNoResponders) {
		return reply, ErrNoDaemonResponse
	}
	if err != nil {
		return reply, fmt.Errorf("request %q: no reply from the daemon: %w", method, err)
	}
	if code := received.Header.Get(micro.ErrorCodeHeader); code != "" {
		return reply, newRemoteError(code, received.Header.Get(micro.ErrorHeader))
	}
	if err := json.Unmarshal(received.Data, &reply); err != nil {
		return reply, fmt.Errorf("request %q: invalid reply from the daemon: %w", method, err)
	}
	return reply, nil
}
