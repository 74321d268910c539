package web

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// maxConcurrentExports keeps reports from taking the CPU that watches need.
	maxConcurrentExports = 2
	// exportWriteTimeout frees the place of a client that has stopped reading.
	exportWriteTimeout = 30 * time.Second
)

// JournalReader reads the journal for people.
type JournalReader interface {
	// ReadPage returns the entries from a number on or, if that is 0, since a time. Without either, it only says
	// which number is next.
	ReadPage(ctx context.Context, from uint64, since time.Time) (JournalPage, error)
	// ReadAll calls each for every entry, and checks the hashes.
	ReadAll(ctx context.Context, each func(watcher.Entry)) (JournalEnd, error)
}

// JournalPage is a run of entries.
type JournalPage struct {
	Entries []JournalLine `json:"entries"`
	Next    uint64        `json:"next"` // where the next page begins
	HasMore bool          `json:"more,omitempty"`
}

// JournalLine is an entry or, as the last line of an export, the end.
type JournalLine struct {
	Seq   uint64         `json:"seq,omitempty"`
	Hash  string         `json:"hash,omitempty"`
	Entry *watcher.Entry `json:"entry,omitempty"`
	End   *JournalEnd    `json:"end,omitempty"`
}

// JournalEnd ends an export. An export without it was cut off.
type JournalEnd struct {
	IsIntact bool   `json:"intact"`
	Failure  string `json:"error,omitempty"` // why entries are missing from the export
}

// NewJournalLine keeps the number and the hash, which the JSON of an entry leaves out.
func NewJournalLine(e watcher.Entry) JournalLine {
	return JournalLine{Seq: e.Seq, Hash: e.Hash, Entry: &e}
}

// requirePerson serves only those who have a [person.NAME].
func (a *apiServer) requirePerson(serve func(http.ResponseWriter, *http.Request) error) http.Handler {
	return newAPIHandler(func(w http.ResponseWriter, r *http.Request) {
		by, err := a.authenticateRequest(r)
		if err == nil {
			_, err = a.IdentifyPersonByProof(by)
		}
		if err == nil {
			err = serve(w, r)
		}
		if err != nil {
			a.logCountAndWriteError(w, "read", err)
		}
	})
}

func (a *apiServer) serveJournalPage(w http.ResponseWriter, r *http.Request) error {
	from, err := parseNumberParameter(r, "from")
	if err != nil {
		return err
	}
	var since time.Time
	if text := r.URL.Query().Get("since"); text != "" {
		if since, err = time.Parse(time.RFC3339, text); err != nil {
			return fmt.Errorf("%w: since must be a time such as 2026-11-23T10:00:00Z", errInvalidRequest)
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	page, err := a.JournalReader.ReadPage(ctx, from, since)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, page)
	return nil
}

// serveJournalExport writes one line of JSON for each entry, so that neither side holds the whole journal.
func (a *apiServer) serveJournalExport(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if err := a.exports.Acquire(ctx, 1); err != nil {
		return nil //nolint:nilerr // the client is gone
	}
	defer a.exports.Release(1)
	w.Header().Set("Content-Type", "application/x-ndjson")
	connection, encoder := http.NewResponseController(w), json.NewEncoder(printable.Writer{Raw: w})
	write := func(line JournalLine) {
		_ = connection.SetWriteDeadline(time.Now().Add(exportWriteTimeout))
		if ctx.Err() == nil && encoder.Encode(line) != nil {
			cancel()
		}
	}
	end, err := a.JournalReader.ReadAll(ctx, func(e watcher.Entry) { write(NewJournalLine(e)) })
	if err != nil {
		end = JournalEnd{Failure: err.Error()}
	}
	write(JournalLine{End: &end})
	return nil
}

// serveReleaseRows is for the commands of this very build, so the query is theirs and not part of the API.
func (a *apiServer) serveReleaseRows(w http.ResponseWriter, r *http.Request) error {
	lister, hasRows := a.JournalReader.(releaserow.Lister)
	if !hasRows {
		return errPathNotFound
	}
	var query releaserow.Query
	if err := json.Unmarshal([]byte(r.URL.Query().Get("query")), &query); err != nil {
		return fmt.Errorf("%w: this route is for the commands report and rules", errInvalidRequest)
	}
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	page, err := lister.ListReleaseRows(ctx, query)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, page)
	return nil
}
