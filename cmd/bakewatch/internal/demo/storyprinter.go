package demo

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/messages"
)

// storyPrinter prints what happens and why, with the seconds since the start.
type storyPrinter struct {
	mu            sync.Mutex
	output        io.Writer
	startedAt     time.Time
	lastRulingSeq uint64
	hasVoter      bool
}

func newStoryPrinter(cfg Config) *storyPrinter {
	return &storyPrinter{output: cfg.StoryOutput, startedAt: time.Now(), hasVoter: cfg.VotingOptions != nil}
}

func (s *storyPrinter) printLine(format string, args ...any) {
	s.printWrapped(fmt.Sprintf("%5.1fs  ", time.Since(s.startedAt).Seconds()), fmt.Sprintf(format, args...))
}

// printDetails prints lines below the last one.
func (s *storyPrinter) printDetails(lines ...string) {
	for _, line := range lines {
		s.printWrapped(detailIndent, line)
	}
}

const (
	detailIndent = "        "
	maxLineWidth = 100
)

func (s *storyPrinter) printWrapped(prefix, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := prefix
	for i, word := range strings.Fields(text) {
		switch {
		case i > 0 && len(line)+len(word) >= maxLineWidth:
			fmt.Fprintln(s.output, line)
			line = detailIndent + "  " + word
		case i > 0:
			line += " " + word
		default:
			line += word
		}
	}
	fmt.Fprintln(s.output, line)
}

// outcomeSentences are the outcomes that the demo can have.
var outcomeSentences = map[watcher.WatchOutcome]string{
	watcher.OutcomePassed:              "%s passes.",
	watcher.OutcomeRolledBack:          "The watch of %s ends: it was rolled back.",
	watcher.OutcomeKeptByVotes:         "The watch of %s ends: you decided to keep it.",
	watcher.OutcomeBreachedButLeftLive: "The watch of %s ends: it stays live.",
	watcher.OutcomeCancelled:           "The watch of %s ends: you cancelled it.",
}

// printEntry tells what a journal entry about this version means.
func (s *storyPrinter) printEntry(version string, e watcher.Entry) {
	switch e.Kind {
	case watcher.EntryWatchOpened:
		if e.DiscoveredVersion != "" {
			s.printLine("No event announces it. Bakewatch discovers %s in Prometheus.", e.DiscoveredVersion)
		}
		if e.Deployment.Step == rules.DeploymentStarted {
			s.printLine("Bakewatch watches %s during its rollout, and for %s after it. A regression that begins late may be an outage, so it gets %s to end.", version, e.Plan.BakeDuration, e.Plan.WaitIfUnsure)
			return
		}
		s.printLine("Bakewatch watches %s for %s and compares it with %s.", version, e.Plan.BakeDuration, e.Deployment.PreviousVersion)
	case watcher.EntryRulingChanged:
		s.lastRulingSeq = e.Seq
		switch {
		case e.Ruling.Power == rules.PowerAsk: // the question follows
		case e.Ruling.DecidingRuleName == "":
			s.printLine("No rule is breached anymore.")
		default:
			s.printLine("Bakewatch finds a problem, but doesn't roll back.")
			s.printRulingReasonsAndCause(e.Ruling)
		}
	case watcher.EntryRollbackDecided:
		s.printLine("Bakewatch decides to roll back to %s.", e.Ruling.RollbackTarget.Version)
		s.printRulingReasonsAndCause(e.Ruling)
		if len(e.RollbackDecision.Votes) == 0 {
			s.printDetails(messages.DescribeWhoDecidedRollback(*e.RollbackDecision)...)
		}
	case watcher.EntryRollbackIntended:
		s.printLine("The decision is recorded, and the rollback starts.")
	case watcher.EntryRollbackEnded:
		s.printLine("The rollback is %s. Live version: %s. %s", e.RollbackResult.Status, e.RollbackResult.LiveVersion, e.RollbackResult.FailureOrDoubtReason)
	case watcher.EntryRollbackVerification:
		s.printLine("%s", e.Text)
		s.printEvaluations(e.Evaluations)
	case watcher.EntryNoted:
		if e.NoteTopic != watcher.NoteTopicVoteRefused && e.Text != "" { // demoVoter prints the error
			s.printLine("%s", e.Text)
		}
	case watcher.EntryWatchClosed:
		s.printLine(outcomeSentences[e.Outcome], version)
		if e.Outcome == watcher.OutcomePassed {
			s.printDetails(rules.FirstSentenceWithoutPeriod(e.Text) + ".")
			if past := e.Ledger.PastWatches; past[len(past)-1].Changes.Describe() != "" {
				s.printDetails(past[len(past)-1].Changes.Describe())
			}
			s.printEvaluations(e.Evaluations)
		}
	case watcher.EntryVoted:
		s.printLine("You vote: %s.", e.Vote.Choice)
	case watcher.EntryNotificationDeliveryEnded:
		// A reminder doesn't count.
		if s.hasVoter && e.NotificationDelivery.Receipt != "" && e.NotificationDelivery.NotifiedEntrySeq == s.lastRulingSeq {
			s.printLine("The approval request was delivered. The time to answer starts now.")
		}
	case watcher.EntryVerdicts, watcher.EntryStepReported, watcher.EntryRemindedOrEscalated, watcher.EntryBudgetCharged, watcher.EntryCandidatePrepared:
	}
}

func (s *storyPrinter) printRulingReasonsAndCause(r *authority.Ruling) {
	s.printDetails(r.Reasons...)
	if cause := r.BreachAttribution(); cause.Cause != "" {
		s.printDetails(cause.String())
	}
}

func (s *storyPrinter) printEvaluations(evaluations []rules.Evaluation) {
	for _, e := range evaluations {
		s.printDetails(phrase.Kind(e.RuleName) + ": " + rules.FirstSentenceWithoutPeriod(e.Reason) + ".")
	}
}

// printQuestion prints a question as every other channel would.
func (s *storyPrinter) printQuestion(m actions.Message) {
	s.printLine("Question: %s", m.Title)
	if !s.hasVoter {
		s.printDetails("In this story, no one answers.")
		return
	}
	s.printDetails(m.Lines...)
	if link := m.Links[actions.AnswerLinkLabel]; link != "" {
		s.printDetails("Answer in the browser: " + link + "?as=" + demoVoterName)
	}
	s.printDetails(m.Question.Notes...)
}

func (s *storyPrinter) printDashboardAddress(address string) {
	s.printLine("Dashboard: http://%s/?as=%s", address, demoVoterName)
}

func (s *storyPrinter) printWhatToTry(address, store string) {
	s.printDashboardAddress(address)
	s.printLine("The shop and Bakewatch keep running until you press Ctrl-C. Try in another terminal:")
	s.printDetails(
		"bakewatch list --store "+store,
		"bakewatch show shop-1.2.0 --store "+store,
		"bakewatch rules --store "+store,
		"curl http://"+address+"/metrics",
		"curl 'http://"+address+"/prometheus/api/v1/query?query=http_requests_total'",
	)
}
