package outage

import (
	"context"
	"errors"
	"log/slog"
)

// NewLogger returns a logger that lowers a warning to the debug level if its "err" or "error" is blamed on a server.
// That server's tracker warns instead. Lines of the level error stay, because they say what was lost.
//
// The function blame marks further errors, for jobs that talk to only one server. It may be nil.
func NewLogger(log *slog.Logger, blame func(error) error) *slog.Logger {
	return slog.New(handler{Handler: log.Handler(), blame: blame})
}

type handler struct {
	slog.Handler
	blame func(error) error
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{Handler: h.Handler.WithAttrs(attrs), blame: h.blame}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{Handler: h.Handler.WithGroup(name), blame: h.blame}
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level != slog.LevelWarn {
		return h.Handler.Handle(ctx, r)
	}
	err := findError(r)
	if h.blame != nil {
		err = h.blame(err)
	}
	blamed, isMarked := errors.AsType[*blamedError](err)
	if !isMarked || blamed.tracker == nil {
		return h.Handler.Handle(ctx, r)
	}
	// As a text, the error isn't lowered too.
	blamed.tracker.recordFailure(blamed.at, blamed.tracker.log.With("err", err.Error(), "effect", r.Message))
	r.Level = slog.LevelDebug
	if !h.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func findError(r slog.Record) error {
	for attr := range r.Attrs {
		if attr.Key == "err" || attr.Key == "error" {
			err, _ := attr.Value.Any().(error)
			return err
		}
	}
	return nil
}
