package link

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const (
	// usualEventBytes includes a signature. A stream with less room counts as full.
	usualEventBytes = 1 << 10
	// maxSourceSilence is two of the server's attempts to reach a source, which otherwise sends a heartbeat every second.
	maxSourceSilence = 20 * time.Second
)

// CheckEventStream returns an error if events no longer get into their stream. A consumer sees only silence then.
func (c *Conn) CheckEventStream(ctx context.Context) error {
	stream, err := c.JS.Stream(ctx, c.EventStream())
	if err == nil {
		info := stream.CachedInfo()
		err = errors.Join(checkRoom(info), c.checkSubjectsRemain(ctx, info.Config), c.checkSources(info))
	}
	if err != nil {
		return fmt.Errorf("events don't reach stream %s: %w", c.EventStream(), err)
	}
	return nil
}

func checkRoom(stream *jetstream.StreamInfo) error {
	limits, state := stream.Config, stream.State
	hasMaxMsgs := limits.MaxMsgs > 0 && int64(state.Msgs) >= limits.MaxMsgs
	hasMaxBytes := limits.MaxBytes > 0 && int64(state.Bytes)+usualEventBytes > limits.MaxBytes
	switch {
	case limits.Sealed:
		return errors.New("it is sealed")
	case limits.Discard == jetstream.DiscardNew && (hasMaxMsgs || hasMaxBytes):
		return fmt.Errorf("it is full (max_msgs %d, max_bytes %d)", limits.MaxMsgs, limits.MaxBytes)
	}
	return nil
}

func (c *Conn) checkSubjectsRemain(ctx context.Context, stream jetstream.StreamConfig) error {
	inputs := c.listInputs(ctx, stream, 0)
	for _, subject := range c.EventSubjects {
		if len(selectSubjects(inputs, subject)) == 0 && !slices.Contains(c.lackedSubjects, subject) {
			return fmt.Errorf("it no longer has subject %s; if that is intended, restart the daemon", subject)
		}
	}
	return nil
}

func (c *Conn) checkSources(stream *jetstream.StreamInfo) error {
	sources := stream.Sources
	if stream.Mirror != nil {
		sources = []*jetstream.StreamSourceInfo{stream.Mirror}
	}
	for _, source := range sources {
		inputs := filterInputs([]input{{subject: ">"}}, source.FilterSubject, source.SubjectTransforms)
		mayHaveEvents := len(selectSubjects(inputs, c.EventSubjects...)) > 0
		// Beside subjects of the stream's own, a source that has never answered is usually left from a migration.
		isMissing := source.Active < 0 && len(stream.Config.Subjects) == 0
		if mayHaveEvents && (isMissing || source.Active > maxSourceSilence) {
			return fmt.Errorf("its source %s doesn't answer", source.Name)
		}
	}
	return nil
}
