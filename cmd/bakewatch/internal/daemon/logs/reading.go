package logs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/logsource"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/logpattern"
	"github.com/bakewatch/bakewatch/internal/panics"
)

// maxProblemLength keeps a cause to one line of a message.
const maxProblemLength = 200

// past doesn't change, so it is read once. It has no whole lines.
type past struct {
	newest   *logpattern.Sample
	searched map[string]*logpattern.Sample // by pattern
}

func (p past) isKnown() bool { return p.newest != nil && p.newest.HasLines }

// reading is one look at a watch's logs. It runs without the job's lock.
type reading struct {
	source     *configs.LogSource
	target     logsource.Target
	now        time.Time
	isOnlyPast bool

	past    past
	crashes []logpattern.Crash
	finding logpattern.Finding
}

func (r *reading) run(ctx context.Context, pods logsource.Pods) (err error) {
	defer func() {
		r.finding.Version = r.target.Version
		if err != nil && r.finding.ReadAt.IsZero() {
			r.finding.Problem = describe(err)
		}
	}()
	defer panics.Into(&err) // odd lines are never worth stopping the watches for
	if r.source.Kind != configs.LogsOfPods {
		store, err := logsource.NewStore(r.source)
		if err != nil {
			return fmt.Errorf("[logs.%s] has a fault; run bakewatch check", r.source.Name) // err may name a secret's variable
		}
		return r.compare(ctx, store)
	}
	if r.isOnlyPast {
		return r.readPast(ctx, pods)
	}
	crashErr := r.readCrash(ctx, pods)
	return errors.Join(r.compare(ctx, pods), crashErr)
}

func describe(err error) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(err.Error()), maxProblemLength)
}

// readCrash keeps only the first crash, since a loop repeats it.
func (r *reading) readCrash(ctx context.Context, pods logsource.Pods) error {
	container, hasCrashed := pods.FindCrashed(r.target)
	if !hasCrashed || len(r.crashes) > 0 {
		return nil
	}
	crash, err := pods.ReadCrash(ctx, container)
	if len(crash.LastLines) > 0 {
		r.crashes = []logpattern.Crash{crash}
	}
	return err
}

func (r *reading) readPast(ctx context.Context, from logsource.Source) error {
	if r.past.isKnown() {
		return nil
	}
	newest, err := from.ReadPast(ctx, r.target)
	if err != nil {
		return err
	}
	newest.DropExamples()
	r.past = past{newest: newest}
	return nil
}

// compare names errors even if only the version's own lines can be read.
func (r *reading) compare(ctx context.Context, from logsource.Source) error {
	version, err := from.ReadVersion(ctx, r.target, r.now)
	if err != nil {
		return err
	}
	c := logpattern.Comparison{DeployedAt: r.target.DeployedAt, Now: r.now, Version: version, Others: &logpattern.Sample{}, Past: &logpattern.Sample{}}
	if len(version.Groups()) > 0 {
		err = r.addReferences(ctx, from, &c)
	}
	r.finding = c.Compare()
	if err != nil {
		r.finding.PastProblem = describe(err)
	}
	return err
}

// addReferences stops at the first failure, so a store that hangs costs one timeout.
func (r *reading) addReferences(ctx context.Context, from logsource.Source, c *logpattern.Comparison) error {
	if err := r.readPast(ctx, from); err != nil {
		return err
	}
	c.Past = r.past.newest
	if store, canSearch := from.(*logsource.Store); canSearch {
		if err := r.searchPast(ctx, store, c); err != nil {
			return err
		}
	}
	others, err := from.ReadOthers(ctx, r.target, r.now)
	if err == nil {
		c.Others = others
	}
	return err
}

// searchPast keeps only the searches that this sample needs, so they don't pile up.
func (r *reading) searchPast(ctx context.Context, store *logsource.Store, c *logpattern.Comparison) error {
	groups, earlier := c.ListToSearch(), r.past.searched
	c.Searched = map[string]*logpattern.Sample{}
	r.past.searched = c.Searched
	for _, g := range groups {
		if found := earlier[g.Pattern]; found != nil {
			c.Searched[g.Pattern] = found
			continue
		}
		found, err := store.SearchPast(ctx, r.target, g.SearchWords())
		if err != nil {
			return err
		}
		found.DropExamples()
		c.Searched[g.Pattern] = found
	}
	return nil
}
