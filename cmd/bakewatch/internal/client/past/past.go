// Package past reads what the commands report and rules need: from the daemon's rows, or else from the journal.
package past

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/internal/releaserow"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

// pageTimeout is also how long a user waits who may not ask for rows, because NATS doesn't answer what it forbids.
const pageTimeout = 5 * time.Second

// Past has at least what its query asks for.
type Past struct {
	Releases report.History
	Records  *record.RuleRecordBuilder

	ofRules bool
}

// New returns a past that waits for the journal's entries.
func New(q releaserow.Query) *Past {
	return &Past{Records: record.NewRuleRecordBuilder(q.Since), ofRules: q.OfRules}
}

// AddEntry adds the journal's next entry.
func (p *Past) AddEntry(e watcher.Entry) {
	p.Releases.AddEntry(e)
	if p.ofRules {
		p.Records.AddEntry(e)
	}
}

// ListFunc asks the daemon for a page.
type ListFunc func(context.Context, releaserow.Query) (releaserow.Page, error)

// ReadRows returns all pages, or an error.
func ReadRows(ctx context.Context, list ListFunc, q releaserow.Query) (*Past, error) {
	p, rowsByLane := New(q), map[rules.LaneID][]releaserow.Row{}
	q.Format = releaserow.Format()
	var page releaserow.Page
	for hasMore := true; hasMore; hasMore = page.HasMore && len(page.Rows) > 0 {
		asking, cancel := context.WithTimeout(ctx, pageTimeout)
		var err error
		page, err = list(asking, q)
		cancel()
		if err != nil {
			return nil, err
		}
		for _, row := range page.Rows {
			rowsByLane[row.Lane], q.After = append(rowsByLane[row.Lane], row), row.Key
		}
	}
	for lane, rows := range rowsByLane {
		ofReport, ofRecord := releaserow.Split(rows)
		if err := errors.Join(p.Releases.RestoreRows(lane, ofReport, nil), p.Records.RestoreRows(lane, ofRecord, nil)); err != nil {
			return nil, err
		}
	}
	p.Releases.BeginWith(page.Beginning)
	return p, nil
}
