package nats

import (
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// redeliverAfter asks the server to deliver the message again after the delay. The server waits by its wall clock,
// which is usually this machine's. If that is set back in the meantime, it is asked again, without a delay.
func redeliverAfter(js jetstream.JetStream, msg jetstream.Msg, delay time.Duration) error {
	ackSubject, dueByWallClock := msg.Reply(), time.Now().Add(delay).Round(0)
	time.AfterFunc(delay, func() {
		if time.Until(dueByWallClock) > time.Second {
			_ = js.Conn().Publish(ackSubject, []byte("-NAK")) // msg allows only one reply
		}
	})
	return msg.NakWithDelay(delay)
}
