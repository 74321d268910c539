package dashboard

import "github.com/bakewatch/bakewatch/rules"

type shownRule struct {
	rules.Evaluation
	QueryURL string
}

func (w *shownWatch) Rules() []shownRule         { return nil }
func (w *shownWatch) WorstRules(int) []shownRule { return nil }
