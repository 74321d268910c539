// Package ablation measures what each guard saves and costs. It judges a watch again without each guard that spoke in it.
//
// Start reading at Table.Add.
package ablation

import (
	"fmt"
	"strings"
	"sync"

	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/internal/judge/guard"
)

// Result is what became of one release.
type Result struct {
	harness.Outcome
	IsBad          bool
	FailedRequests int // until the rollback
}

func (r Result) isRolledBack() bool { return r.RolledBackAt < harness.Never }
func (r Result) isPaged() bool      { return r.PagedAt < harness.Never }

// Table has a row for each guard.
type Table struct {
	maxTries int
	rows     map[guard.Name]*row
}

// row has net counts, so a guard that does the opposite gets negative ones.
type row struct {
	spoke, tried                 int
	healthy, bad                 spared
	secondsLater, failedRequests int
}

// spared counts what the guard has prevented, or for passes allowed.
type spared struct{ rollbacks, pages, passes int }

// NewTable switches each guard off in the first maxTries watches in which it speaks.
func NewTable(maxTries int) *Table {
	t := &Table{maxTries, map[guard.Name]*row{}}
	for _, g := range guard.List() {
		t.rows[g.Name] = &row{}
	}
	return t
}

// Add judges one release several times. Nothing else in the process may judge meanwhile.
func (t *Table) Add(judge func() (Result, error)) (err error) {
	var with, without Result
	var spoke sync.Map
	note := func(n guard.Name) bool {
		spoke.LoadOrStore(n, true)
		return true
	}
	guard.Intercept(note, func() { with, err = judge() })
	for name, r := range t.rows {
		if _, hasSpoken := spoke.Load(name); !hasSpoken || err != nil {
			continue
		}
		r.spoke++
		if r.tried < t.maxTries {
			guard.Intercept(func(n guard.Name) bool { return n != name }, func() { without, err = judge() })
			r.compare(with, without)
		}
	}
	return err
}

func (r *row) compare(with, without Result) {
	r.tried++
	if !with.IsBad {
		r.healthy.add(with, without)
		return
	}
	r.bad.add(with, without)
	r.failedRequests += with.FailedRequests - without.FailedRequests
	if with.isRolledBack() && without.isRolledBack() {
		r.secondsLater += with.RolledBackAt - without.RolledBackAt
	}
}

func (s *spared) add(with, without Result) {
	s.rollbacks += count(without.isRolledBack()) - count(with.isRolledBack())
	s.pages += count(without.isPaged()) - count(with.isPaged())
	s.passes += count(with.HasPassed) - count(without.HasPassed)
}

func count(isSo bool) int {
	if isSo {
		return 1
	}
	return 0
}

// String returns CSV.
func (t *Table) String() string {
	var text strings.Builder
	text.WriteString("guard,spoke,tried,healthy not rolled back,healthy not paged,healthy passed,bad not rolled back,bad not paged,bad passed,seconds later,failed requests\n")
	for _, g := range guard.List() {
		r := t.rows[g.Name]
		fmt.Fprintf(&text, "%s,%d,%d,%s,%s,%d,%d\n", g.Name, r.spoke, r.tried, r.healthy, r.bad, r.secondsLater, r.failedRequests)
	}
	return text.String()
}

func (s spared) String() string { return fmt.Sprintf("%d,%d,%d", s.rollbacks, s.pages, s.passes) }
