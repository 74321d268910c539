package git

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
)

func TestEveryMessageIsAConventionalCommit(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pieces := []string{"shop", ".", " ", "\n", "Ü", " BREAKING CHANGE: ", strings.Repeat("9f", 32)}
	text := func(limit int) string {
		var text strings.Builder
		for range 1 + random.IntN(limit) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		return text.String()
	}
	conventional := regexp.MustCompile(`^revert: [a-z].{1,62}[^. \n]\n\n(.{0,100}\n)+$`)
	x := &executor{factory: &factory{options: newOptions()}}
	for range 300 {
		x.subject = actions.RollbackSubject{Service: text(3), Environment: text(2), FromVersion: text(3), TargetVersion: text(3), Reason: text(60)}
		message := x.newForgeDraft(proposal.Request{Key: testKey}, "main").Message
		if !conventional.MatchString(message) || strings.Contains(message, "\nBREAKING") || !hasTrailer(message, testKey) {
			t.Fatal(message)
		}
	}
}

func TestACommitIsRecognizedUnderAnySubject(t *testing.T) {
	t.Parallel()
	for prefix, want := range map[string]string{"": "Roll back checkout in production to 2.3.9", "fix: OPS-1 ": "fix: OPS-1 roll back checkout in production to 2.3.9"} {
		git := gittest.New(t, values("2.4.0"))
		o := newTestOptions(t, git.URL, git.Token)
		o.CommitPrefix = prefix
		newRollback(t, o, writePush).step(proposal.Agreed, "has pushed")
		newRollback(t, newTestOptions(t, git.URL, git.Token), writePush).step(proposal.Agreed, "has pushed")
		if got := git.Git("log", "-1", "--format=%s"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
