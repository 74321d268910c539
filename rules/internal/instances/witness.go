package instances

import (
	"fmt"
	"slices"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/counting"
	"github.com/bakewatch/bakewatch/rules/quantity"
)

// witness is a proxy or mesh that sees the service from outside.
type witness struct {
	window                    counting.Window
	requests, failed, counted float64 // in the window; the instances have counted the last
}

func (w *witness) add(at time.Time, span time.Duration, seen picture.Answers, counted float64) {
	w.window.Add(at, rules.Duration(span), seen.All, seen.Failed, counted)
	w.requests, w.failed, w.counted = 0, 0, 0
	var row [3]float64
	w.window.ForEachRow(row[:], func() { w.requests, w.failed, w.counted = w.requests+row[0], w.failed+row[1], w.counted+row[2] })
}

// seesUnscrapedWork reports whether more requests succeed than the instances that are up have counted.
func (w *witness) seesUnscrapedWork() bool {
	return !w.seesFailures() && w.requests-w.failed >= course.MinRequests+1.05*w.counted
}

func (w *witness) seesFailures() bool { return w.failed > w.requests/10 }

// describeHarm returns "" unless most requests fail.
func (w *witness) describeHarm() string {
	if w.failed < max(course.MinRequests, w.requests/2) {
		return ""
	}
	return fmt.Sprintf("At the proxy, %s of %s requests fail.", quantity.FormatNumber(w.failed), quantity.FormatNumber(w.requests))
}

// A step has lost requests if this many times the usual failures, and this many more, are counted in it.
const lossFactor, minLostRequests = 3, 5

// losses notices the steps in which users lost requests.
type losses struct {
	own, atProxy picture.Answers // so far
	lastAt       time.Time
}

func (l *losses) learn(from *picture.Past) {
	for _, step := range from.HealthySteps() {
		l.own.Add(step.Whole.Answers)
	}
}

func (l *losses) add(step *picture.Step) {
	isAnyUp := slices.ContainsFunc(step.Fleet.Instances, func(i picture.Instance) bool { return !i.IsDown })
	if !isAnyUp || failsMore(step.Whole.Answers, l.own) || failsMore(step.Proxy.Answers, l.atProxy) {
		l.lastAt = step.At
	}
	l.own.Add(step.Whole.Answers)
	l.atProxy.Add(step.Proxy.Answers)
}

func failsMore(now, usual picture.Answers) bool {
	expected := now.All * usual.Failed / max(1, usual.All)
	return now.Failed >= lossFactor*expected+minLostRequests
}
