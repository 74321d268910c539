package pages

import (
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/internal/attention"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// role is what an entry's message is to a person who is paged.
type role uint8

const (
	roleOther    role = iota // it joins no page: a failed rollback, for example
	roleTrouble              // a question, a rollback, or a breach that stays live
	roleFollowUp             // the trouble goes on
	roleAllClear
	roleGraveHarm
)

// state says whether a page still has a person's attention.
type state uint8

const (
	stateOpen       state = iota
	stateRolledBack       // without people, as it had said
	stateOver             // answered, withdrawn or undelivered
)

// termsOfRollback need no answer, so such a page is never over.
const termsOfRollback = "rollback"

// event is what the book needs of an entry.
type event struct {
	seq, watch uint64
	at         time.Time
	role       role
	cause      cause
	terms      string // what is asked of whom, and what follows without an answer
	leaves     state  // the watch's own page
	isPage     bool
	pagedBy    uint64
	toldBy     uint64 // the lead of its release
	// rollsBackUnanswered means that the trouble ends without a person.
	rollsBackUnanswered bool
	isRuling            bool
	power               rules.Power // of a ruling that decides nothing
	isKept              bool        // by votes
	endsHarm            bool
	endsWatch           bool
	delivery            *watcher.NotificationDelivery
}

// newEvent needs an open watch.
func newEvent(before *watcher.Lane, e watcher.Entry) event {
	w := before.OpenWatch
	v := event{seq: e.Seq, watch: w.Seq, at: e.At, pagedBy: e.PagedByWatchSeq, delivery: e.NotificationDelivery}
	switch e.Kind {
	case watcher.EntryRulingChanged, watcher.EntryRollbackDecided:
		v.readRuling(w, e)
	case watcher.EntryRemindedOrEscalated:
		v.role = roleFollowUp
	case watcher.EntryVoted:
		v.leaves = stateOver
	case watcher.EntryNoted:
		v.readNote(w, e)
	case watcher.EntryWatchOpened, watcher.EntryWatchClosed:
		v.readEnd(w, e.Outcome)
	default:
	}
	v.isPage = v.role != roleOther && messages.IsPage(*before, e)
	return v
}

func (v *event) readRuling(w *watcher.Watch, e watcher.Entry) {
	r, decision := e.Ruling, e.RollbackDecision
	v.isRuling, v.leaves = true, stateOver
	if e.IsToldByLead {
		v.toldBy = findLead(e)
	}
	switch {
	case r.DecidingRuleName == "":
		v.role = roleAllClear
	case r.PersonRollbackRequest != nil, r.DecidingRuleName == authority.ManualRequestRuleName && findLead(e) == 0:
	case decision != nil:
		if v.role, v.cause, v.terms = roleTrouble, causeOf(w, r), termsOfRollback; !decision.IsByPeople() {
			v.leaves = stateRolledBack
		}
	default:
		v.role, v.cause, v.terms = roleTrouble, causeOf(w, r), attention.TermsOf(r)
		v.power = r.Power
		v.rollsBackUnanswered = attention.RollsBackOnSilence(r) || !r.ExpectedAutoRollback.ExpectedAt.IsZero()
		if e.JoinedQuestion != nil && !e.PagesOwner && v.pagedBy == 0 {
			v.pagedBy = e.JoinedQuestion.WatchSeq
		}
	}
}

func (v *event) readNote(w *watcher.Watch, e watcher.Entry) {
	switch topic := e.NoteTopic; topic {
	case watcher.NoteTopicGraveHarm:
		v.readGraveHarm(w, e)
	case watcher.NoteTopicGraveHarmOver:
		v.endsHarm = true
	case watcher.NoteTopicQuestionUnanswered, watcher.NoteTopicAutoRollbackRescheduled:
		v.role = roleFollowUp
	case watcher.NoteTopicBreachOverDuringQuestion:
		v.role, v.leaves = roleAllClear, stateOver
	case watcher.NoteTopicVersionKeptByVotes, watcher.NoteTopicQuestionUndelivered:
		v.leaves, v.isKept = stateOver, topic == watcher.NoteTopicVersionKeptByVotes
	case watcher.NoteTopicAccepted:
		if !w.IsBreached() {
			v.leaves = stateOver
		}
	case watcher.NoteTopicTrafficStopped:
		if w.Ruling.Power == rules.PowerNone {
			v.role, v.cause, v.terms = roleTrouble, newCause(w, e.At), string(topic)
			v.cause.symptoms = []string{rules.KindWork}
		}
	case watcher.NoteTopicTrafficArrived:
		if w.Ruling.Power == rules.PowerNone {
			v.leaves = stateOver
		}
	default:
	}
}

func (v *event) readEnd(w *watcher.Watch, outcome watcher.WatchOutcome) {
	v.endsWatch = true
	switch staysLive := outcome == watcher.OutcomeBreachedButLeftLive || outcome == watcher.OutcomeUndecided; {
	case w.RollbackDecision != nil:
	case !staysLive:
		v.role, v.leaves = roleAllClear, stateOver
	case w.Ruling.DecidingRuleName == "" && w.AreMetricsLost:
		v.role, v.cause, v.terms = roleTrouble, cause{outside: "Prometheus " + w.Plan.PrometheusName}, string(outcome)
	default:
		v.role = roleFollowUp
	}
}

func (v event) confirmsChat() bool {
	return v.delivery != nil && v.delivery.Audience == actions.AudienceChat && (v.delivery.IsConfirmed() || v.delivery.IsLeftOut)
}

func (v event) failsToDeliver(p *page) bool {
	return v.delivery != nil && v.delivery.FailureReason != "" && v.delivery.NotifiedEntrySeq == p.seq
}
