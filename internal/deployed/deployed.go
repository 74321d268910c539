// Package deployed merges what events say about a deployment, and says what went out, by whom and when, in one line of bounded length.
package deployed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
)

// These are in characters. With them, an event can't push the commands out of the shortest vendor's message.
const (
	maxName   = 48
	maxTitle  = 120
	maxCommit = 12
	// maxAuthors are enough to find someone to call.
	maxAuthors = 2
	// maxDifferences have room beside a title. A release that changes more is no small change of settings.
	maxDifferences = 4
	maxDifference  = 80
)

// Change is what the events of a deployment say about its content. Only people read it.
type Change struct {
	Commit string `json:"commit,omitempty"`
	// Title is that of the first change, and More counts the others.
	Title string `json:"title,omitempty"`
	More  int    `json:"more,omitempty"`
}

// With fills in what earlier events have left out.
func (c Change) With(event rules.Deployment) Change {
	c.Commit = Merge(rules.Deployment{Commit: c.Commit}, event).Commit
	if c.Title == "" && len(event.Changes) > 0 {
		c.Title, c.More = event.Changes[0], len(event.Changes)-1
	}
	return c
}

// Describe returns such as `Deployed by eve at 02:05 UTC (7m ago), replacing 2.3.9. Commit 9f3c2ab: "Add tax ID to invoices".`
// The time is in the location of now.
func Describe(d rules.Deployment, c Change, now time.Time) string {
	text := "Deployed"
	if d.DeployedBy != "" {
		text += " by " + shorten(d.DeployedBy, maxName)
	}
	if !d.OccurredAt.IsZero() {
		text += " " + describeTime(d.OccurredAt, now)
	}
	if d.PreviousVersion != "" {
		text += ", replacing " + shorten(d.PreviousVersion, maxName)
	}
	text += "."
	if d.DeployedBy == "" {
		text += " The deployer is unknown."
	}
	return strings.TrimSpace(text + " " + DescribeContent(d, c))
}

// DescribeBriefly returns such as "Deployed by eve 4m ago." The name may be empty.
func DescribeBriefly(by string, age time.Duration) string {
	text := "Deployed"
	if by != "" {
		text += " by " + shorten(by, maxName)
	}
	if age < time.Minute {
		return text + " just now."
	}
	return fmt.Sprintf("%s %s ago.", text, rules.Duration(age.Truncate(time.Minute)))
}

func describeTime(at, now time.Time) string {
	const longestWithoutDate = 12 * time.Hour
	age, layout := max(0, now.Sub(at)), "at 15:04 MST"
	if age > longestWithoutDate {
		age, layout = age.Truncate(time.Hour), "on 2 Jan at 15:04 MST"
	}
	if age < time.Minute {
		return at.In(now.Location()).Format(layout) + " (just now)"
	}
	return fmt.Sprintf("%s (%s ago)", at.In(now.Location()).Format(layout), rules.Duration(age.Truncate(time.Minute)))
}

// DescribeContent returns sentences about the commit, the change, the settings that differ, and the authors, or "".
func DescribeContent(d rules.Deployment, c Change) string {
	c = c.With(d)
	text, title := "", shorten(cmp.Or(c.Title, d.Goal, d.Notes), maxTitle)
	if c.Commit != "" {
		text = "Commit " + shortenCommit(c.Commit)
	}
	if title != "" { // in quotes, so that it can't pass for Bakewatch's own advice
		text = fmt.Sprintf(`%s: "%s"`, cmp.Or(text, "Change"), strings.ReplaceAll(title, `"`, "'"))
	}
	if c.More > 0 {
		text += fmt.Sprintf(" and %d more", c.More)
	}
	if text != "" {
		text += "."
	}
	text = strings.TrimSpace(text + " " + describeDifferences(d.Differences))
	return strings.TrimSpace(text + " " + describeAuthors(d))
}

func describeDifferences(all []string) string {
	if len(all) == 0 {
		return ""
	}
	var names []string
	for _, name := range all[:min(len(all), maxDifferences)] {
		names = append(names, shorten(name, maxDifference))
	}
	if more := len(all) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return "It changes " + rules.JoinAnd(names) + "."
}

func describeAuthors(d rules.Deployment) string {
	others := slices.DeleteFunc(slices.Clone(d.Authors), func(name string) bool { return name == d.DeployedBy })
	if len(others) == 0 {
		return ""
	}
	var names []string
	for _, name := range d.Authors[:min(len(d.Authors), maxAuthors)] {
		names = append(names, shorten(name, maxName))
	}
	if more := len(d.Authors) - len(names); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}
	return "Written by " + rules.JoinAnd(names) + "."
}

// shortenCommit cuts a hash without a mark, so that it can be pasted into git.
func shortenCommit(commit string) string {
	if strings.Trim(commit, "0123456789abcdef") == "" {
		return commit[:min(len(commit), maxCommit)]
	}
	return shorten(commit, maxName)
}

func shorten(text string, limit int) string {
	return printable.Truncate(printable.SingleLine(text), limit)
}
