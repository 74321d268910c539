package report

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/judge/serving"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// votedBack has people roll 2 back after ten minutes of trouble, which this count describes.
func votedBack(count *serving.Count) string {
	s := newStory().withPlan(watchertest.WithQuestionNeedingOneVote(rules.KeepOnVoteTimeout)).deploy("2")
	onset := s.now.Add(time.Minute)
	s.breach(5)
	in := watcher.LaneInput{Vote: &authority.Vote{QuestionSeq: s.lane.OpenWatch.Question.QuestionSeq, Person: "ben", Choice: authority.ChoiceRollBack, Reason: "The pool is too small.", At: s.now}}
	if count != nil {
		count.From, count.Until = onset, onset.Add(10*time.Minute)
		in.Serving.Totals = &serving.Totals{Failed: count}
	}
	s.after(4, in).recoverByRollback()
	return s.ListLanes("checkout")[0].NewestRelease().Markdown(time.UTC)
}

func TestReportOfAReleaseIsItsPostmortem(t *testing.T) {
	for name, c := range map[string]struct {
		count *serving.Count
		want  string
	}{
		"all is known": {
			&serving.Count{Bad: 1357, Requests: 10000, Usual: new(0.01), Peak: 0.4},
			"Failed requests: 1,357|1,257 more than usual (1%)|worst minute: 40%|## Timeline|Onset|09:51:00|Detected|4 min after the onset|" +
				"Decided|8 min after the onset|Recovered|10 min after the onset|## Why it waited|## What people concluded|The pool is too small",
		},
		"the metrics have a gap": {&serving.Count{Bad: 500, Requests: 4000, HasGaps: true}, "At least 500|What is usual isn't known|have gaps"},
		"no instance was up for a while": {
			&serving.Count{Bad: 500, Requests: 4000, HasGaps: true, Unserved: watchertest.Minutes(2)}, "At least 500|For 2 min, no instance|about 1,000 more got no answer",
		},
		"nothing was counted": {nil, "Failed requests: Not known|Onset|Not known"},
	} {
		text := votedBack(c.count)
		rest := text
		for part := range strings.SplitSeq(c.want, "|") {
			_, after, isThere := strings.Cut(rest, part)
			if !isThere {
				t.Fatalf("%s: %q is missing, or out of order:\n%s", name, part, text)
			}
			rest = after
		}
	}
}

func TestPlotOfTextShowsASpikeAndTheTimes(t *testing.T) {
	start := time.Date(2026, 5, 1, 9, 0, 0, 0, time.UTC)
	r := &Release{DeployedAt: start, DetectedAt: start.Add(30 * time.Minute)}
	r.rule, r.curve = "errors", &rules.Curve{From: start, Unit: "ratio", Points: rules.PackCurvePoints([]rules.CurvePoint{
		{Seconds: 0, Value: 0.01}, {Seconds: 1810, Value: 0.01}, {Seconds: 1825, Value: 0.5}, {Seconds: 1840, Value: 0.01}, {Seconds: 3600, Value: 0.01},
	})}
	var m MarkdownWriter
	r.writePlot(&m, time.UTC)
	margin := strings.Repeat(" ", plotColumns/2)
	for _, want := range []string{"50% │" + margin + "█\n", "  0 │▁▁▁", "09:00:00", "10:00:00\n     ^ deployed\n     " + margin + "^ detected\n```"} {
		if !strings.Contains(m.String(), want) {
			t.Errorf("%q is missing:\n%s", want, m.String())
		}
	}
}
