package draw

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/benchmark/internal/harness"
	"github.com/bakewatch/bakewatch/watcher"
)

// acceptedLife gives a change the time to be found, and its rollback to end.
const acceptedLife = 45 * minute

// NewAcceptedDays draws a change that people accept, a release that keeps it, and one that has a fault beside it.
func NewAcceptedDays(seed uint64) Days {
	days, d := NewDays(seed), newDice(seed, "accepted")
	days.service.shape, days.past = steady, history
	meant := version{
		name: "1.1", intent: purpose, fault: noFault, distraction: pick(d, meantSlowdown, meantSlowdown, droppedRoute), distracted: always, changeOf: "1.1",
		life: acceptedLife, arePeopleAwake: d.chance(0.5),
	}
	next := meant
	next.name, next.arePeopleAwake = "1.2", false
	from := d.seconds(0, lastLife)
	next.daemonDown = span{from, from + minute}
	bad := next
	bad.name, bad.faultOf, bad.intent, bad.fault, bad.daemonDown = "1.3", "1.3", mistake, pick(d, errorFault, crashFault), span{}
	days.versions = []version{meant, next, bad}
	return days
}

// accept goes on after a refusal: without a finding, there is nothing to accept.
func (r *daysRun) accept(ctx context.Context) error {
	err := r.daemon.Accept(ctx, watchedLane, authority.Vote{Person: "ana", Choice: authority.ChoiceAccept})
	if errors.Is(err, watcher.ErrRefused) {
		r.world.notef("%v", err)
		return nil
	}
	r.isAccepted = true
	return err
}

// acceptAndDeployAgain is what people do who were asleep.
func (r *daysRun) acceptAndDeployAgain(ctx context.Context) error {
	last := r.releases[len(r.releases)-1]
	if last.changeOf != last.name || r.isAccepted {
		return nil
	}
	if err := r.accept(ctx); err != nil || !last.wasRolledBack || r.days.skipsRedeployment {
		return err
	}
	again := last.version
	again.distraction = noDistraction // its name has the change already
	return r.live(ctx, again)
}

func (r *daysRun) recordMessage(channel string, m actions.Message) {
	r.log.RecordMessage(channel, m)
	m.Plot = nil
	r.messages = append(r.messages, m)
	if isFalseAllClear(m, r.served[len(r.served)-1]) {
		r.releases[len(r.releases)-1].hadFalseAllClear = true
	}
	if channel == harness.Pager {
		r.recordPage(m)
	}
	if r.isAccepted && channel == harness.Pager && !r.releases[len(r.releases)-1].isBad() {
		r.pagesAfterAcceptance = append(r.pagesAfterAcceptance, m.Title)
	}
}
