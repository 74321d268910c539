package web

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"github.com/bakewatch/bakewatch/watcher"
)

// ProtectionPage says for some lanes what would happen to a bad release.
type ProtectionPage struct {
	Lanes   []watcher.LaneView `json:"lanes"`
	HasMore bool               `json:"more,omitempty"`
}

func (a *apiServer) listProtection(ctx context.Context, _ watcher.Desk, r *http.Request) (any, error) {
	offset, err := parseNumberParameter(r, "offset")
	if err != nil {
		return nil, err
	}
	return a.ListProtection(ctx, offset)
}

// parseNumberParameter returns 0 for a missing parameter.
func parseNumberParameter(r *http.Request, name string) (uint64, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return 0, nil
	}
	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: %s must be a whole number", errInvalidRequest, name)
	}
	return number, nil
}
