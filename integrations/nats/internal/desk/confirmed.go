package desk

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/watcher"
)

// nameOfNoWatch can't be a number or a service.
const nameOfNoWatch = "(see the field confirmed)"

// newConfirmedOrder hides the watch from an older daemon. That would ignore the versions, and roll back whatever it watches.
func newConfirmedOrder(ref watcher.WatchRef, by authority.IdentityProof, reason string) watchActionRequest {
	return watchActionRequest{
		unsignedRequestSenderInfo: newUnsignedRequestSenderInfo(by), Reason: reason,
		WatchRef: watcher.WatchRef{NumberEventIDOrService: nameOfNoWatch, Environment: nameOfNoWatch}, ConfirmedRef: ref,
	}
}

func (r watchActionRequest) ref() watcher.WatchRef { return cmp.Or(r.ConfirmedRef, r.WatchRef) }

func explainIfDaemonIsOlder(err error) error {
	if errors.Is(err, watcher.ErrNotFound) && phrase.Quotes(err.Error(), nameOfNoWatch) {
		return fmt.Errorf("%w: the daemon is too old to check both versions, so it did nothing: upgrade it", watcher.ErrRefused)
	}
	return err
}
