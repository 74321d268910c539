package git

import (
	"cmp"
	"fmt"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/git/internal/forge"
	"github.com/bakewatch/bakewatch/integrations/git/internal/repo"
	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/rules"
)

const (
	trailerPrefix   = "Bakewatch-Rollback: "
	maxReasonLength = 2000
	// GitHub takes 65,536 characters for a pull request, and a quote 4,000.
	maxNamedParts, partsPerQuote = 500, 25
)

func hasTrailer(message, key string) bool {
	return slices.Contains(strings.Split(message, "\n"), trailerPrefix+key)
}

var unsafeInBranch = regexp.MustCompile(`[^A-Za-z0-9_-]+`)

func (x *executor) nameBranch(key string) string {
	return "bakewatch/" + unsafeInBranch.ReplaceAllString(fmt.Sprintf("%.60s-%.40s-%.12s", x.subject.Service, x.subject.Environment, key), "-")
}

// commandBreaker keeps forges from reading "#1" and "[skip ci]" in a commit's message.
var commandBreaker = strings.NewReplacer("#", "# ", "[", "(", "]", ")")

func toCommitText(text string, limit int) string {
	return forge.Defuse(commandBreaker.Replace(actions.TruncateText(actions.ToPrintableSingleLine(text), limit)))
}

func formatVersion(version string) string {
	return actions.TruncateText(actions.ToPrintableSingleLine(version), 128)
}

func (x *executor) describeTarget() string {
	from, _ := rules.SplitConfiguration(x.subject.FromVersion)
	if to, _ := rules.SplitConfiguration(x.subject.TargetVersion); from == to {
		return "the earlier configuration of " + to
	}
	return x.subject.TargetVersion
}

func (x *executor) newCommit(c draft, r proposal.Request) repo.Commit {
	s := x.subject
	paragraphs := []string{
		x.newSubject(),
		wrapLine(toCommitText(fmt.Sprintf("With %s: %s", s.FromVersion, s.Reason), maxReasonLength)),
	}
	if c.Reverts != "" {
		paragraphs = append(paragraphs, "This reverts commit "+c.Reverts+".")
	}
	if others := c.parts.String(); others != "" {
		paragraphs = append(paragraphs, toCommitText("It also moves "+others+".", maxReasonLength))
	}
	paragraphs = append(paragraphs, "Evidence: "+cmp.Or(r.Link, "bakewatch explain "+s.WatchID)+"\n"+trailerPrefix+r.Key+"\n")
	author, _ := mail.ParseAddress(x.Author) // it was checked
	return repo.Commit{Files: c.Files, Message: strings.Join(paragraphs, "\n\n"), Name: author.Name, Email: author.Address, At: time.Now()}
}

func (x *executor) describePullRequest(c draft, r proposal.Request, needsPeople string) string {
	s := x.subject
	paragraphs := []string{
		"Bakewatch rolls this release back:",
		forge.Quote(actions.TruncateText(fmt.Sprintf("%s %s (%s)\n%s", s.Service, s.FromVersion, s.Environment, s.Reason), maxReasonLength)),
		"Evidence: " + cmp.Or(r.Link, "`bakewatch explain "+s.WatchID+"`"),
	}
	if c.Reverts != "" {
		paragraphs = append(paragraphs, "This reverts "+c.Reverts+".")
	}
	paragraphs = append(paragraphs, describeParts(c.parts.Names())...)
	if needsPeople != "" {
		paragraphs = append(paragraphs, "**Check the diff before you merge**, because:", forge.Quote(needsPeople))
	}
	return strings.Join(append(paragraphs, "If it is a false alarm, `bakewatch false-alarm "+s.WatchID+" --reason …` closes this."), "\n\n")
}

func describeParts(names []string) (paragraphs []string) {
	if len(names) > 0 {
		paragraphs = append(paragraphs, "It also moves:")
	}
	for some := range slices.Chunk(names[:min(len(names), maxNamedParts)], partsPerQuote) {
		paragraphs = append(paragraphs, forge.Quote(strings.Join(some, "\n")))
	}
	if more := len(names) - maxNamedParts; more > 0 {
		paragraphs = append(paragraphs, fmt.Sprintf("and %d more.", more))
	}
	return paragraphs
}

func newStatus(last proposal.Status, state proposal.State, format string, args ...any) proposal.Status {
	last.State, last.Text = state, fmt.Sprintf(format, args...)
	if state == proposal.Agreed && last.Commit != "" && last.AlsoMoves != "" {
		last.Text += " That also moves " + last.AlsoMoves + "."
	}
	return last
}

func (x *executor) newOpenStatus(s proposal.Status, pr forge.PullRequest, needsPeople string) proposal.Status {
	s.URL, s.Number, s.Merges = pr.URL, pr.Number, x.with.Write == writeMerge && needsPeople == ""
	switch target := x.describeTarget(); {
	case s.Merges:
		return newStatus(s, proposal.Open, "The pull request back to %s can't be merged yet. Bakewatch keeps trying. Approve or merge it: %s", target, s.URL)
	case needsPeople != "":
		return newStatus(s, proposal.Open, "The pull request back to %s waits for you. It needs a person, because %s. Check and merge it: %s", target, needsPeople, s.URL)
	default:
		return newStatus(s, proposal.Open, "The pull request back to %s waits for you. Merge it: %s", target, s.URL)
	}
}

func (x *executor) newPushedStatus(s proposal.Status) proposal.Status {
	return newStatus(s, proposal.Agreed, "Git names %s again. Bakewatch has pushed %.7s to %s of %s.", x.subject.TargetVersion, s.Commit, s.Place.Branch, nameRepository(s.Place.Repository))
}

func (x *executor) newUndoneStatus(s proposal.Status) proposal.Status {
	return newStatus(s, proposal.Undone, "Something has put %s back into Git. Bakewatch doesn't write a second time. If it is image automation, make it skip that version. Then set %s in %s of %s.",
		x.subject.FromVersion, x.subject.TargetVersion, s.Place.Path, nameRepository(s.Place.Repository))
}
