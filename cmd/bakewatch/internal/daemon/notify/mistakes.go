package notify

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	mistakeTopic = "plan-mistake"
	// mistakePollInterval lets the mistakes of one apply share a message.
	mistakePollInterval = 2 * time.Second
	// mistakeRetryInterval follows a message that no chat has taken.
	mistakeRetryInterval = time.Minute
)

// ReportMistakes tells each owner's chat of the plans that a mistake keeps from acting without people, and calls mark
// for each. It tells again after a restart. It runs until ctx ends.
func (s *Sender) ReportMistakes(ctx context.Context, mark func(rules.LaneID, string)) error {
	var seen *settings.Snapshot
	var retryAt time.Time
	marked, told := map[string]string{}, map[string]string{} // the mistake of each file
	for ticks := time.Tick(mistakePollInterval); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		config := s.Settings.Load()
		isRetryDue := !retryAt.IsZero() && time.Now().After(retryAt)
		if config == seen && !isRetryDue {
			continue
		}
		seen, retryAt = config, time.Time{}
		for _, plans := range groupNewMistakes(config.PlansInForce, marked) {
			for _, p := range plans {
				marked[p.File] = p.Origin.Mistake
				s.markMistake(p, mark)
			}
		}
		for _, plans := range groupNewMistakes(config.PlansInForce, told) {
			m := newMistakeMessage(plans)
			m.At = s.Clock.Now()
			if s.SendDigest(ctx, fmt.Sprintf("%s-%.8x", mistakeTopic, sha256.Sum256([]byte(m.PlainText()))), m, plans) != nil {
				retryAt = time.Now().Add(mistakeRetryInterval)
				continue
			}
			for _, p := range plans {
				told[p.File] = p.Origin.Mistake
			}
		}
	}
}

func (s *Sender) markMistake(p rules.Plan, mark func(rules.LaneID, string)) {
	s.Log.Warn("a mistake keeps a plan from acting without people", "service", p.Service, "mistake", p.Origin.Mistake)
	for _, environment := range p.CoveredEnvironments {
		mark(rules.LaneID{Service: p.Service, Environment: environment}, p.Origin.DescribeMistake())
	}
}

// groupNewMistakes returns the plans by owner. It makes known forget what is fixed, so that the same mistake is news again.
func groupNewMistakes(plans []rules.Plan, known map[string]string) map[string][]rules.Plan {
	byOwner, lasts := map[string][]rules.Plan{}, map[string]bool{}
	for _, p := range plans {
		switch p.Origin.Mistake {
		case "":
		case known[p.File]:
			lasts[p.File] = true
		default:
			byOwner[p.Owner] = append(byOwner[p.Owner], p)
		}
	}
	maps.DeleteFunc(known, func(file, _ string) bool { return !lasts[file] })
	return byOwner
}

// newMistakeMessage takes the plans of one owner.
func newMistakeMessage(plans []rules.Plan) actions.Message {
	first := plans[0]
	m := actions.Message{Topic: mistakeTopic, Level: actions.LevelWarning, Audience: actions.AudienceChat, Service: first.Service, Owner: first.Owner}
	m.Title = first.Service + " isn't rolled back by itself, because of a mistake"
	if len(plans) > 1 {
		m.Title = fmt.Sprintf("%s and %d more aren't rolled back by themselves, because of mistakes", first.Service, len(plans)-1)
	}
	for _, p := range plans[:min(len(plans), maxUnappliedLines)] {
		m.Lines = append(m.Lines, p.Service+": "+p.Origin.Mistake)
	}
	m.Lines = append(m.Lines, "Bakewatch still watches each release, and notifies you of a bad one. To see the plans: bakewatch check --explain")
	return m
}
