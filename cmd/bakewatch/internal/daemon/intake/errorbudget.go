package intake

import (
	"cmp"
	"context"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/journalfeed"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/report"
)

const (
	// clockMargin allows for a NATS server whose clock is behind.
	clockMargin = 24 * time.Hour
	// budgetTimeout leaves the other half of a request's time to the probes.
	budgetTimeout = 4 * time.Second
	// maxFoldedLanes bounds the memory. A pipeline that waits asks about the same lane again and again.
	maxFoldedLanes = 64
)

// foldedLane has a lane's releases up to an entry.
type foldedLane struct {
	report.History
	nextSeq uint64
}

// sumDegradedTime reads the journal itself, because the error budget can block a release, and stored rows decide nothing.
// After a timeout, the next request goes on where this one has ended.
func (p *Preparations) sumDegradedTime(ctx context.Context, lane rules.LaneID, since time.Time) (sum time.Duration, isKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, budgetTimeout)
	defer cancel()
	folded := p.takeFoldedLane(lane)
	defer p.keepFoldedLane(lane, folded)
	var err error
	if folded.nextSeq == 0 {
		folded.nextSeq, err = journalfeed.FindFirstSeqSince(ctx, p.Conn, since.Add(-clockMargin))
	}
	if err == nil {
		err = p.Partition.Journal.ReadLanes(ctx, map[rules.LaneID]uint64{lane: folded.nextSeq}, func(e watcher.Entry) error {
			folded.AddEntry(e)
			folded.nextSeq = e.Seq + 1
			return nil
		})
	}
	if err != nil {
		p.Log.Warn("can't read how much of the error budget is used", "lane", lane.String(), "err", err)
		return 0, false
	}
	folded.ForgetBefore(since.Add(-clockMargin))
	return folded.SumDegradedTime(lane, since)
}

// takeFoldedLane lets two requests about a lane each fold their own.
func (p *Preparations) takeFoldedLane(lane rules.LaneID) *foldedLane {
	p.foldedMu.Lock()
	defer p.foldedMu.Unlock()
	folded := cmp.Or(p.foldedLanes[lane], &foldedLane{})
	delete(p.foldedLanes, lane)
	return folded
}

func (p *Preparations) keepFoldedLane(lane rules.LaneID, folded *foldedLane) {
	p.foldedMu.Lock()
	defer p.foldedMu.Unlock()
	if p.foldedLanes == nil || len(p.foldedLanes) >= maxFoldedLanes {
		p.foldedLanes = map[rules.LaneID]*foldedLane{}
	}
	p.foldedLanes[lane] = folded
}
