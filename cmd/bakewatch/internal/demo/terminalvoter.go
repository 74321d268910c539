package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// demoVoter votes on questions, automatically or with what is typed.
type demoVoter struct {
	voteSourceOptions      VotingOptions
	desk                   watcher.Desk
	storyPrinter           *storyPrinter
	typedLinesCh           <-chan string // nil: no input, or not read yet
	hasStartedReadingInput bool
	openQuestion           *actions.MessageQuestion
}

func (p *demoVoter) voteOnQuestions(ctx context.Context, asked <-chan actions.MessageQuestion) {
	for {
		var typed <-chan string
		if p.openQuestion != nil {
			typed = p.typedLinesCh // lines typed earlier wait for the next question
		}
		select {
		case q := <-asked:
			p.voteOrPromptForAnswer(ctx, q)
		case line, more := <-typed:
			p.handleTypedLine(ctx, line, more)
		case <-ctx.Done():
			return
		}
	}
}

func (p *demoVoter) voteOrPromptForAnswer(ctx context.Context, q actions.MessageQuestion) {
	switch {
	case p.voteSourceOptions.AutomaticVote == NoAutomaticVote:
		p.storyPrinter.printDetails("(The demo doesn't answer.)")
		return
	case p.voteSourceOptions.AutomaticVote != "":
		p.castVote(ctx, q, p.voteSourceOptions.AutomaticVote)
		return
	case !p.hasStartedReadingInput:
		p.typedLinesCh, p.hasStartedReadingInput = readLinesInBackground(ctx, p.voteSourceOptions.VoteInput), true
	}
	p.openQuestion = &q
	if p.typedLinesCh != nil {
		p.storyPrinter.printDetails(describeVoteChoices(q.Answers))
	}
}

func (p *demoVoter) handleTypedLine(ctx context.Context, line string, more bool) {
	choice, understood := parseVoteChoice(line, p.openQuestion.Answers)
	switch {
	case !more:
		p.typedLinesCh = nil
		p.storyPrinter.printLine("The input has ended without an answer. You can still answer on the dashboard.")
	case understood:
		p.castVote(ctx, *p.openQuestion, choice)
	case strings.TrimSpace(line) != "":
		p.storyPrinter.printDetails("Unknown answer. " + describeVoteChoices(p.openQuestion.Answers))
	}
}

func describeVoteChoices(answers []actions.AnswerOption) string {
	var words []string
	for _, a := range answers {
		words = append(words, fmt.Sprintf("%s (%s)", a.Choice[:1], a.Choice))
	}
	return fmt.Sprintf("Type %s and press Enter.", rules.JoinOr(words))
}

// parseVoteChoice accepts the name of an answer or its first letter.
func parseVoteChoice(line string, answers []actions.AnswerOption) (authority.VoteChoice, bool) {
	typed := strings.ToLower(strings.TrimSpace(line))
	for _, a := range answers {
		if typed == a.Choice || typed == a.Choice[:1] {
			return authority.VoteChoice(a.Choice), true
		}
	}
	return "", false
}

func (p *demoVoter) castVote(ctx context.Context, q actions.MessageQuestion, choice authority.VoteChoice) {
	w, err := p.desk.RecordVote(ctx, watcher.WatchRef{NumberEventIDOrService: q.WatchID}, authority.Vote{
		QuestionSeq: q.QuestionSeq, Choice: choice, At: time.Now().UTC(), Proof: authority.NewClaimedLocalNameProof(demoVoterName),
	})
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		p.storyPrinter.printLine("Your vote doesn't count: %s.", strings.TrimPrefix(err.Error(), "refused: "))
		w, err = p.desk.ShowWatch(ctx, watcher.WatchRef{NumberEventIDOrService: q.WatchID})
	}
	switch {
	case err != nil:
	case w.Question == nil:
		p.openQuestion = nil
	case !w.Question.CurrentLevelDeadline.IsZero():
		p.storyPrinter.printDetails(fmt.Sprintf("You have %s left to answer.", rules.Duration(time.Until(w.Question.CurrentLevelDeadline).Round(time.Second))))
	}
}

// readLinesInBackground reads until ctx ends. Reading from a terminal can't be cancelled, so the goroutine may
// stay until the process ends.
func readLinesInBackground(ctx context.Context, in io.Reader) <-chan string {
	typed := make(chan string)
	go func() {
		defer close(typed)
		for scanner := bufio.NewScanner(in); scanner.Scan(); {
			select {
			case typed <- scanner.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	return typed
}
