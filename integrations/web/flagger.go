package web

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

const (
	maxHookBodyBytes = 1 << 20
	maxRevisionBytes = 400 // a namespace, a name and a checksum
)

// readRevision returns the parameter, or else what the body of Flagger's webhook is about. It ignores other bodies.
func readRevision(r *http.Request) (string, error) {
	if query := r.URL.Query(); query.Has("revision") || r.Method != http.MethodPost {
		return query.Get("revision"), nil
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxHookBodyBytes+1))
	var hook struct{ Namespace, Name, Checksum string }
	_ = json.Unmarshal(body, &hook)
	switch revision := fmt.Sprintf("flagger/%s/%s/%s", hook.Namespace, hook.Name, hook.Checksum); {
	case err != nil || len(body) > maxHookBodyBytes || len(revision) > maxRevisionBytes:
		return "", fmt.Errorf("%w: send a whole body of at most 1 MiB, whose namespace, name and checksum have at most 390 bytes", errInvalidRequest)
	case hook.Checksum != "":
		return revision, nil
	}
	return "", nil
}
