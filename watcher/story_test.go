package watcher_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/watchertest"
)

// testdata/stories/README.md explains the format.
func TestLanesFollowTheirStories(t *testing.T) {
	files, _ := filepath.Glob("testdata/stories/*.txt")
	if len(files) == 0 {
		t.Fatal("there are no stories")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(string(text), "\n")
		for i, line := range lines {
			if name, ok := strings.CutPrefix(line, "== "); ok {
				t.Run(name, func(t *testing.T) { playStory(t, file, lines, i+1) })
			}
		}
		if *updateGoldenFiles && !t.Failed() {
			assertGoldenFile(t, file, strings.Join(lines, "\n"))
		}
	}
}

// playStory plays the lines from first up to the next story, and puts what happened into them.
func playStory(t *testing.T, file string, lines []string, first int) {
	l := newLaneHarness(t, watchertest.NewPlan())
	for i := first; i < len(lines) && !strings.HasPrefix(lines[i], "== "); i++ {
		if lines[i] == "" || lines[i][0] == '#' {
			continue
		}
		input, want, _ := strings.Cut(lines[i], "=>")
		input, want = strings.TrimSpace(input), strings.TrimSpace(want)
		s := &storyStep{laneHarness: l, test: t, place: fmt.Sprintf("%s:%d: %s", file, i+1, input), options: map[string]string{}}
		got := s.play(input)
		if got != want && !*updateGoldenFiles {
			t.Fatalf("%s\n got: %s\nwant: %s", s.place, got, want)
		}
		if lines[i] = input; got != "" {
			lines[i] = fmt.Sprintf("%-44s => %s", input, got)
		}
	}
}

// storyStep is one line. A command takes what it knows from words and options, and nothing may be left.
type storyStep struct {
	*laneHarness
	test    *testing.T
	place   string
	words   []string
	options map[string]string
}

func (s *storyStep) play(input string) string {
	for field := range strings.FieldsSeq(input) {
		switch name, value, isOption := strings.Cut(field, "="); {
		case isOption:
			s.options[name] = value
		case field[0] == '+':
			s.advanceClock(s.duration(field))
		default:
			s.words = append(s.words, field)
		}
	}
	output := pick(s, storyCommands, s.word())(s)
	if len(s.words)+len(s.options) > 0 {
		s.test.Fatalf("%s: unknown %v %v", s.place, s.words, s.options)
	}
	return output
}

func (s *storyStep) word() string {
	if len(s.words) == 0 {
		s.test.Fatalf("%s: a word is missing", s.place)
	}
	word := s.words[0]
	s.words = s.words[1:]
	return word
}

func (s *storyStep) option(name, otherwise string) string {
	value, ok := s.options[name]
	if delete(s.options, name); !ok {
		return otherwise
	}
	return value
}

// has reports whether the line says name=value.
func (s *storyStep) has(name, value string) bool {
	return s.options[name] == value && s.option(name, "") != ""
}

func (s *storyStep) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	s.check(err)
	return d
}

func (s *storyStep) number(name string) float64 {
	n, err := strconv.ParseFloat(s.option(name, "0"), 64)
	s.check(err)
	return n
}

func (s *storyStep) check(err error) {
	if err != nil {
		s.test.Fatalf("%s: %v", s.place, err)
	}
}

func pick[T any](s *storyStep, choices map[string]T, name string) T {
	choice, ok := choices[name]
	if !ok {
		s.test.Fatalf("%s: %q is unknown", s.place, name)
	}
	return choice
}

// written makes a command of an input. Its output is the entries that the lane writes.
func written(submit func(*storyStep)) func(*storyStep) string {
	return func(s *storyStep) string {
		before := len(s.entries)
		submit(s)
		var labels []string
		for _, e := range s.entries[before:] {
			label := entryLabel(e)
			switch e.Kind {
			case watcher.EntryRulingChanged:
				label = fmt.Sprintf("ruled(%s)", e.Ruling.Power)
			case watcher.EntryRollbackDecided:
				label = fmt.Sprintf("decided(%s)", e.RollbackDecision.DecisionMethod)
			case watcher.EntryWatchClosed, watcher.EntryNoted:
				label = fmt.Sprintf("%s(%s)", e.Kind, label)
			default:
			}
			labels = append(labels, label)
		}
		return cmp.Or(strings.Join(labels, " "), "nothing")
	}
}
