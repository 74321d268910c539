package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	client "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	chunkSize    = 128 << 10
	replyTimeout = 5 * time.Minute // a server may unpack the whole stream before its last reply
)

// snapshot is JetStream's own copy of a stream, with sequences, times and the positions of consumers.
type snapshot struct {
	streamInfo
	Stream string `json:"stream"`
	Size   int64  `json:"size"`
	data   io.Reader
}

// streamInfo stays as the server wrote it, because servers refuse fields that they don't know.
type streamInfo struct {
	Config map[string]json.RawMessage `json:"config"`
	State  json.RawMessage            `json:"state"`
}

type reply struct {
	streamInfo
	DeliverSubject string              `json:"deliver_subject"`
	Error          *jetstream.APIError `json:"error"`
}

// request doesn't wait for the reply to what is forbidden, which never comes.
func request(ctx context.Context, nc *client.Conn, subject string, body []byte) (r reply, _ error) {
	inbox, err := nc.SubscribeSync(nc.NewInbox())
	if err != nil {
		return r, err
	}
	defer func() { _ = inbox.Unsubscribe() }()
	before := nc.LastError()
	if err := errors.Join(nc.PublishRequest(subject, inbox.Subject, body), nc.FlushTimeout(replyTimeout)); err != nil {
		return r, err
	}
	if err := nc.LastError(); errors.Is(err, client.ErrPermissionViolation) && !errors.Is(err, before) {
		return r, err
	}
	msg, err := receive(ctx, inbox)
	if err != nil || len(msg.Data) == 0 {
		return r, err
	}
	if json.Unmarshal(msg.Data, &r) != nil {
		return r, fmt.Errorf("NATS answers %.200q", msg.Data)
	}
	if r.Error != nil {
		return r, r.Error
	}
	return r, nil
}

func receive(ctx context.Context, inbox *client.Subscription) (*client.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, replyTimeout)
	defer cancel()
	return inbox.NextMsgWithContext(ctx)
}

func apiPrefix(js jetstream.JetStream) string {
	if domain := js.Options().Domain; domain != "" {
		return "$JS." + domain + ".API."
	}
	return jetstream.DefaultAPIPrefix
}

func download(ctx context.Context, js jetstream.JetStream, stream string, to io.Writer) (snapshot, error) {
	nc := js.Conn()
	chunks, err := nc.SubscribeSync(nc.NewInbox())
	if err != nil {
		return snapshot{}, err
	}
	defer func() { _ = chunks.Unsubscribe() }()
	r, err := request(ctx, nc, apiPrefix(js)+"STREAM.SNAPSHOT."+stream, fmt.Appendf(nil, `{"deliver_subject":%q}`, chunks.Subject))
	s := snapshot{streamInfo: r.streamInfo, Stream: stream}
	for err == nil {
		var chunk *client.Msg
		if chunk, err = receive(ctx, chunks); err != nil {
			break
		}
		if status := chunk.Header.Get("Status"); status != "" && status != "204" {
			return s, fmt.Errorf("NATS gave up: %s", chunk.Header.Get("Description"))
		}
		if len(chunk.Data) == 0 {
			break
		}
		s.Size += int64(len(chunk.Data))
		if _, err = to.Write(chunk.Data); err == nil && chunk.Reply != "" {
			err = chunk.Respond(nil)
		}
	}
	return s, err
}

// upload also reports whether it may have created the stream. A server keeps what it got of a failed upload.
func (s snapshot) upload(ctx context.Context, js jetstream.JetStream) (isCreated bool, _ error) {
	nc := js.Conn()
	body, err := json.Marshal(s.streamInfo)
	if err != nil {
		return false, err
	}
	r, err := request(ctx, nc, apiPrefix(js)+"STREAM.RESTORE."+s.Stream, body)
	if err != nil {
		return false, err
	}
	for chunk := make([]byte, min(chunkSize, nc.MaxPayload())); err == nil; {
		var n int
		if n, err = s.data.Read(chunk); n > 0 {
			_, err = request(ctx, nc, r.DeliverSubject, chunk[:n])
		}
	}
	// End it in any case, so that the server is done before the stream is deleted.
	if _, endErr := request(context.WithoutCancel(ctx), nc, r.DeliverSubject, nil); errors.Is(err, io.EOF) {
		err = endErr
	}
	const nameInUse = 10130
	isOfOthers := errors.Is(err, &jetstream.APIError{ErrorCode: nameInUse}) || errors.Is(err, client.ErrPermissionViolation)
	return !isOfOthers, err
}
