// Package scorecard keeps what Bakewatch made of each drawn seed, and whether that was right. It judges nothing itself.
//
// Start reading at Line, then Compare.
package scorecard

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Mistake is a way in which a result contradicts what was drawn.
type Mistake string

// The mistakes that have a total.
const (
	HealthyRolledBack Mistake = "healthy rolled back"
	HealthyBlamed     Mistake = "healthy ends blamed"
	BadCleared        Mistake = "bad cleared"
	HealthyPaged      Mistake = "healthy paged"
	BadPassed         Mistake = "bad passed"
	WrongTarget       Mistake = "wrong target"
	FalseSentence     Mistake = "false sentence"
	HealthyHeld       Mistake = "healthy not passed"
	BadLeftLive       Mistake = "plainly bad left live"
	ToldLate          Mistake = "told late"
	PagedTooOften     Mistake = "bad paged too often"
)

var allMistakes = []Mistake{HealthyRolledBack, HealthyBlamed, HealthyPaged, BadPassed, BadCleared, WrongTarget, FalseSentence, HealthyHeld, BadLeftLive, ToldLate, PagedTooOften}

// Line is the result of one seed.
type Line struct {
	Name           string    // such as "days 7"
	Mistakes       []Mistake // each as often as it was made
	FailedRequests int       // under bad versions, until their rollback
	Rulings        string
	// Hashes show that a change of structure changed nothing. No test compares them, because rounding differs between processors.
	Hashes string
}

// Mark adds the mistake if it was made.
func (l *Line) Mark(m Mistake, wasMade bool) {
	if wasMade {
		l.Mistakes = append(l.Mistakes, m)
	}
}

func (l Line) count(m Mistake) (n int) {
	for _, made := range l.Mistakes {
		if made == m {
			n++
		}
	}
	return n
}

const (
	separator    = " | "
	markOfRight  = "right"
	markOfWrong  = "WRONG: "
	failedPrefix = "failed="
)

// String returns the line without its hashes.
func (l Line) String() string {
	mark := markOfRight
	if len(l.Mistakes) > 0 {
		var names []string
		for _, m := range l.Mistakes {
			names = append(names, string(m))
		}
		mark = markOfWrong + strings.Join(names, ", ")
	}
	return strings.Join([]string{l.Name, mark, failedPrefix + strconv.Itoa(l.FailedRequests), l.Rulings}, separator)
}

func parseLine(text string) (Line, error) {
	var l Line
	var mark, failed string
	for _, field := range []*string{&l.Name, &mark, &failed, &l.Rulings, &l.Hashes} {
		*field, text, _ = strings.Cut(text, separator)
	}
	var err error
	l.FailedRequests, err = strconv.Atoi(strings.TrimPrefix(failed, failedPrefix))
	if err != nil {
		return Line{}, fmt.Errorf("%q is no number of failed requests", failed)
	}
	if mark == markOfRight {
		return l, nil
	}
	for name := range strings.SplitSeq(strings.TrimPrefix(mark, markOfWrong), ", ") {
		if !slices.Contains(allMistakes, Mistake(name)) {
			return Line{}, fmt.Errorf("%q is no known mistake", name)
		}
		l.Mistakes = append(l.Mistakes, Mistake(name))
	}
	return l, nil
}
