package course

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
)

const minute, interval = time.Minute, 15 * time.Second

var deployedAt = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestABookStaysSmallAndLosesNoRequest(t *testing.T) {
	t.Parallel()
	const steps = 1000
	for isTroubled, most := range map[bool]int{false: 70, true: maxPeriods} {
		b := NewBook(Config{Deployment: rules.Deployment{OccurredAt: deployedAt}, Interval: interval, Minute: minute})
		for i := range steps {
			step := &picture.Step{At: deployedAt.Add(time.Duration(i+1) * interval)}
			step.Whole.Answers.All = 10
			b.Add(step, isTroubled)
			b.Add(step, isTroubled)
		}
		if got := b.periods.sum(ofWhole).requests(); got != 10*steps || len(b.periods) > most {
			t.Errorf("troubled %t: %v requests in %d periods", isTroubled, got, len(b.periods))
		}
	}
}
