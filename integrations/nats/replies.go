package nats

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"
	"golang.org/x/time/rate"

	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// privateInboxPrefix is within the daemon's permissions. Pipelines and people may read all of _INBOX.>, but not this.
const privateInboxPrefix = "bakewatch.inbox."

// guardReplies drops requests whose reply would be a write or an order. NATS checks no permission on a reply
// subject, so the sender would publish with the daemon's rights. Every subscription that answers needs it.
//
// It can't list the inboxes instead, because a client may choose any prefix for them.
func (c *Conn) guardReplies(handle nats.MsgHandler) nats.MsgHandler {
	reserved := append(DefaultEventSubjects(),
		apiSubjectPrefix+".>", promotionAdviceSubjectPrefix+">", readySubjectPrefix+">", evidenceSubjectPrefix+">",
		rollbackSubjectPrefix+">", liveVersionSubjectPrefix+">", toolReplySubjectPrefix+">")
	for _, stream := range c.cfg.requiredStreams() {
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
			c.log.Warn("request dropped: its reply subject is no inbox", slog.String("subject", msg.Subject), slog.String("reply", fmt.Sprintf("%.200s", msg.Reply)))
		})
	}
}

// respond sends the data, or else the failure in the headers of a NATS service.
func respond(request *nats.Msg, data []byte, failure error) error {
	if failure == nil {
		return request.Respond(data)
	}
	return request.RespondMsg(&nats.Msg{Header: nats.Header{
		micro.ErrorCodeHeader: {errorCodeOf(failure)},
		micro.ErrorHeader:     {sanitizeAndTruncateHeaderValue(failure.Error(), maxHeaderValueBytes)},
	}})
}
