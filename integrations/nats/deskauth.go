package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/watcher"
)

// replayProtectionTTL is how long the id of a request is stored. Afterwards, a copy is refused
// because of its age, even if the sender's clock was ahead.
const replayProtectionTTL = 2*signing.MaxSignatureAge + time.Minute

// authenticateIfSignedAndRejectReplay returns a proof of the sender's identity: the key of the signature,
// or the claimed name if the request isn't signed. It refuses requests with an invalid signature.
func (s *deskServer) authenticateIfSignedAndRejectReplay(ctx context.Context, req *nats.Msg, claimedName string) (authority.IdentityProof, error) {
	if !signing.HasSignature(req.Header) {
		return authority.NewClaimedLocalNameProof(claimedName), nil
	}
	signed, err := signing.VerifySignature(signing.SignedContent{Cluster: s.SignedClusterName, Subject: req.Subject, Body: req.Data}, req.Header)
	if err != nil {
		return authority.IdentityProof{}, newUnprovenSenderError(err)
	}
	if err := signed.CheckFreshness(s.Now()); err != nil {
		return authority.IdentityProof{}, newUnprovenSenderError(err)
	}
	by := authority.IdentityProof{Method: authority.AuthSignature, Subject: signed.PublicKey}
	if _, err := s.IdentifyPersonByProof(by); err != nil {
		return authority.IdentityProof{}, fmt.Errorf("%w: %w", watcher.ErrRefused, err)
	}
	return by, s.SeenSignatureStore.StoreRequestIDOrRejectReplay(ctx, signed)
}

// StoreRequestIDOrRejectReplay refuses a request whose id was used before. Ids are stored as facts, so that a
// restart doesn't forget them.
func (f *FactStore) StoreRequestIDOrRejectReplay(ctx context.Context, signed signing.VerifiedSignature) error {
	err := f.PutExpiringMarkerIfAbsent(ctx, FactKindSeenSignature, signed.PublicKey+"."+signed.MessageID, replayProtectionTTL)
	if errors.Is(err, ErrFactExists) {
		return newUnprovenSenderError(fmt.Errorf("%w: the id %s is not new", signing.ErrReplayed, signed.MessageID))
	}
	return err
}

func newUnprovenSenderError(err error) error {
	return fmt.Errorf("%w: the request %w: %w", watcher.ErrRefused, authority.ErrIdentityNotProven, err)
}

// recordVoteIfRefusedAsUnproven records a vote or an order that was refused because its sender is unknown.
func (s *deskServer) recordVoteIfRefusedAsUnproven(ctx context.Context, req *nats.Msg, request any, err error) {
	if !errors.Is(err, authority.ErrIdentityNotProven) {
		return
	}
	vote, isVote := request.(voteRequest)
	if !isVote { // methods are named like their orders
		vote.Vote.Choice = authority.VoteChoice(s.methodOf(req))
	}
	if action, ok := request.(watchActionRequest); ok {
		vote.WatchRef = action.WatchRef
	}
	unproven := watcher.UnprovenVote{QuestionSeq: vote.Vote.QuestionSeq, Choice: vote.Vote.Choice, IdentityProofError: cmp.Or(signing.SentinelErrorWrappedBy(err), authority.ErrIdentityNotProven)}
	if key, ok := signing.ClaimedPublicKey(req.Header); ok {
		unproven.ClaimedProof = "the key " + key
	}
	err = s.RecordUnprovenVote(ctx, vote.WatchRef, unproven)
	if err != nil && !errors.Is(err, watcher.ErrRefused) && !errors.Is(err, watcher.ErrNotFound) {
		s.Log.Warn("can't record refused vote in the journal", slog.Any("error", err))
	}
}
