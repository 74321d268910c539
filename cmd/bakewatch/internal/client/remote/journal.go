package remote

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	// journalPollInterval is that of wait. Short requests outlive no proxy's idle timeout, and no revoked login.
	journalPollInterval = 2 * time.Second
	journalPageTimeout  = 15 * time.Second
	// maxExportSilence leaves the daemon time to finish other exports, and to check its store.
	maxExportSilence = 2 * time.Minute
)

// Reader is who reads the journal, and is told of trouble.
type Reader struct {
	ClaimedName string // for a daemon with believe_local
	OnEntry     func(watcher.Entry) error
	OnOutage    func(error) // called once for each outage while following
}

// FollowJournal reads the entries since a time, and new ones until the context ends. With the zero time, it reads only
// new ones. After an outage, it goes on where it was.
func (c *Client) FollowJournal(ctx context.Context, since time.Time, reader Reader) error {
	r, err := c.newJournalRequest("journal", reader)
	if err != nil {
		return err
	}
	if !since.IsZero() {
		r.query = url.Values{"since": {since.UTC().Format(time.RFC3339Nano)}}
	}
	for isDown := false; ; {
		page, err := c.fetchJournalPage(ctx, r)
		switch failure, _ := errors.AsType[*Error](err); {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			r.query = url.Values{"from": {strconv.FormatUint(page.Next, 10)}}
		case failure == nil || failure.Kind != Unavailable:
			return err
		case !isDown:
			reader.OnOutage(err)
		}
		isDown = err != nil
		for _, line := range page.Entries {
			if err := reader.read(line); err != nil {
				return err
			}
		}
		if !page.HasMore && !pause(ctx, journalPollInterval) {
			return nil
		}
	}
}

func (c *Client) fetchJournalPage(ctx context.Context, r request) (page web.JournalPage, _ error) {
	ctx, cancel := context.WithTimeout(ctx, journalPageTimeout)
	defer cancel()
	if err := c.call(ctx, r, &page); err != nil {
		return web.JournalPage{}, err
	}
	return page, nil
}

// ReadJournal reads all entries, and reports whether the daemon found their hashes intact. It fails unless all have arrived.
func (c *Client) ReadJournal(ctx context.Context, reader Reader) (isIntact bool, _ error) {
	r, err := c.newJournalRequest("journal/export", reader)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(maxExportSilence, cancel)
	defer silence.Stop()
	body, failure := c.open(ctx, r, "application/x-ndjson")
	if failure != nil {
		return false, failure
	}
	defer body.Close() //nolint:errcheck // only read from
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, maxAnswerBytes)
	for lines.Scan() {
		silence.Reset(maxExportSilence)
		var line web.JournalLine
		if json.Unmarshal(lines.Bytes(), &line) != nil {
			break
		}
		switch {
		case line.End != nil && line.End.Failure != "":
			return false, errors.New(c.cleanDetail(line.End.Failure))
		case line.End != nil:
			return line.End.IsIntact, nil
		}
		if err := reader.read(line); err != nil {
			return false, err
		}
	}
	return false, fmt.Errorf("only a part of the journal has arrived from %s, so try again: %w", c.base, cmp.Or(lines.Err(), io.ErrUnexpectedEOF))
}

func (c *Client) newJournalRequest(route string, reader Reader) (request, error) {
	if c.Caller.Source != "" {
		return request{}, c.newPersonRequiredError()
	}
	return request{method: http.MethodGet, path: apiPath(route), claimedName: reader.ClaimedName}, nil
}

func (r Reader) read(line web.JournalLine) error {
	if line.Entry == nil {
		return nil // a kind of line that only a newer version knows
	}
	line.Entry.Seq, line.Entry.Hash = line.Seq, line.Hash
	return r.OnEntry(*line.Entry)
}

// ListReleaseRows asks once, because the journal can answer instead.
func (c *Client) ListReleaseRows(ctx context.Context, q releaserow.Query, reader Reader) (page releaserow.Page, _ error) {
	r, err := c.newJournalRequest("journal/rows", reader)
	if err != nil {
		return page, err
	}
	query, err := json.Marshal(q)
	if err != nil {
		return page, err
	}
	r.query = url.Values{"query": {string(query)}}
	if failure := c.callOnce(ctx, r, &page); failure != nil {
		return releaserow.Page{}, failure
	}
	return page, nil
}
