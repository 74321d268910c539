package link

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// privateInboxPrefix is within the daemon's permissions. Pipelines and people may read all of _INBOX.>, but not this.
const privateInboxPrefix = "bakewatch.inbox."

// GuardReplies drops requests whose reply would be a write or an order. NATS checks no permission on a reply
// subject, so the sender would publish with the daemon's rights. Every subscription that answers needs it.
//
// It can't list the inboxes instead, because a client may choose any prefix for them.
func (c *Conn) GuardReplies(handle nats.MsgHandler) nats.MsgHandler {
	reserved := append(DefaultEventSubjects(),
		wire.APIPrefix+".>", wire.VerdictPrefix+">", wire.ReadyPrefix+">", wire.EvidencePrefix+">",
		wire.RollbackPrefix+">", wire.LiveVersionPrefix+">", wire.ToolReplyPrefix+">")
	for _, stream := range c.requiredStreams() {
		reserved = append(reserved, stream.Subjects...)
	}
	logging := rate.Sometimes{First: 10, Interval: time.Second}
	return func(msg *nats.Msg) {
		isForServer := strings.HasPrefix(msg.Reply, "$")
		if !isForServer && !slices.ContainsFunc(reserved, func(subject string) bool { return eventsource.SubjectsOverlap(subject, msg.Reply) }) {
			handle(msg)
			return
		}
		logging.Do(func() {
			c.Log.Warn("request dropped: its reply subject is no inbox", slog.String("subject", msg.Subject), slog.String("reply", fmt.Sprintf("%.200s", msg.Reply)))
		})
	}
}
