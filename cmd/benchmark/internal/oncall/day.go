// Package oncall plays a drawn day of four teams into pagers that keep state, and counts what notifies whom.
//
// Start reading at Day.Play, then Report.
package oncall

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/draw"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
)

var teams = []string{"payments", "search", "shipping", "accounts"}

// Day has the shifts of several services, which all begin at once.
type Day struct {
	Shifts []draw.ShiftResult
}

// notice is a message of the day, as a pager would get it.
type notice struct {
	draw.Told
	message actions.Message
	release *draw.ShiftRelease
	shift   int
}

func (n notice) String() string {
	return fmt.Sprintf("shift %d at %s: %s", n.shift, harness.FormatSecond(harness.SecondOf(n.Entry().At)), n.message.Title)
}

// listNotices gives each shift a service and a team of its own, and moves the day so that it ends now.
func (d Day) listNotices(now time.Time) (all []notice) {
	for i, shift := range d.Shifts {
		for j := range shift.Releases {
			for _, t := range shift.Releases[j].Told {
				all = append(all, notice{t, rename(adapt(t), i), &shift.Releases[j], i})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b notice) int { return a.message.At.Compare(b.message.At) })
	for i := range all {
		all[i].message.At = now.Add(all[i].Entry().At.Sub(all[len(all)-1].Entry().At))
	}
	return all
}

func adapt(t draw.Told) actions.Message {
	if t.IsPage() {
		return t.As(actions.AudiencePage)
	}
	return t.As("")
}

func rename(m actions.Message, shift int) actions.Message {
	renumber := func(watch string) string { return fmt.Sprintf("%d%05s", shift+1, watch) }
	m.Cluster, m.Service, m.Owner = "main", fmt.Sprint("service-", shift), teams[shift%len(teams)]
	if m.Watch != "" {
		m.Watch = renumber(m.Watch)
	}
	if m.SupersededWatch != nil {
		old := *m.SupersededWatch
		old.WatchID, old.Owner = renumber(old.WatchID), m.Owner
		m.SupersededWatch = &old
	}
	return m
}

// Play needs a folder for Alertmanager and the keys.
func (d Day) Play(ctx context.Context, folder string) (Report, error) {
	return d.play(ctx, folder, sendByBook())
}

func (d Day) play(ctx context.Context, folder string, send sender) (Report, error) {
	r := Report{day: d}
	p, err := startPagers(ctx, folder)
	if err != nil {
		return r, err
	}
	defer p.stop()
	for _, n := range d.listNotices(time.Now()) {
		seen, err := p.deliver(ctx, n, send)
		if err != nil {
			return r, fmt.Errorf("%s: %w", n, err)
		}
		r.deliveries = append(r.deliveries, seen)
	}
	r.pagerDuty = p.pagerDuty.State()
	r.stillFiring, err = p.alertmanager.ListAlerts(ctx)
	return r, err
}
