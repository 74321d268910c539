package describe

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// Company continues "roll back to 1.0.0": " with worker and scheduler". The release of a ruling may be nil.
func Company(w *release.Whole) string {
	switch moving := w.Moving(); {
	case len(moving) == 0:
		return ""
	case len(moving) > maxNamesInTitle:
		return fmt.Sprintf(" with %d other parts of its release", len(moving))
	default:
		return " with " + rules.JoinAnd(each(moving, Name))
	}
}

// Scope says what the rollback of a ruling moves, and what it leaves. The release may be nil.
func Scope(w *release.Whole) (lines []string) {
	if w == nil {
		return nil
	}
	if w.Lead.WatchSeq != 0 {
		return []string{fmt.Sprintf("It is part of %s, with %s. To see all parts: bakewatch show %d", Title(w), w.Lead.Lane.Service, w.Lead.WatchSeq)}
	}
	if moving := w.Moving(); len(moving) > 0 {
		lines = append(lines, fmt.Sprintf("A rollback includes these parts of %s: %s.", Title(w), Names(each(moving, nameWithTarget))))
	} else if w.GoesTogether && w.Coupling == release.Joint && !w.MayLeaveRest {
		lines = append(lines, "A rollback includes all of "+Title(w)+".")
	}
	if w.GoesTogether && w.MayLeaveRest {
		lines = append(lines, "The ConfigMaps and CronJobs of "+Title(w)+" are rolled back too. If more has changed, Bakewatch asks afterwards.")
	}
	staying := Staying(w)
	if len(staying) > 0 {
		lines = append(lines, fmt.Sprintf("A rollback leaves these parts of %s behind: %s.", Title(w), Names(each(staying, nameWithVersion))))
	}
	gone := filter(w.Parts, func(p release.Part) bool { return !p.Moves && !p.State.Remains() })
	return Unsaid(nil, slices.Concat(lines, reasons(staying), standings(gone), Effects(w), Warnings(w), []string{otherReasonsToGoAlone(w)}))
}

func otherReasonsToGoAlone(w *release.Whole) string {
	why := w.WhyAlone
	for _, warning := range Warnings(w) {
		why = strings.Replace(why, warning, "", 1)
	}
	return strings.Join(strings.Fields(why), " ")
}

// Staying returns the parts that a ruling leaves on the released version.
func Staying(w *release.Whole) []release.Part {
	return filter(w.Parts, func(p release.Part) bool { return !p.Moves && p.State.Remains() })
}

func nameWithVersion(p release.Part) string { return strings.TrimSpace(Name(p) + " " + p.From) }

func nameWithTarget(p release.Part) string {
	if p.To == "" {
		return Name(p)
	}
	return Name(p) + " (to " + p.To + ")"
}

// Effects names what the release did besides changing its parts.
func Effects(w *release.Whole) (lines []string) {
	var added []string
	for _, workload := range w.Added {
		added = append(added, nameWithVersion(release.Part{Workload: workload}))
	}
	if len(added) > 0 {
		lines = append(lines, "Added by the release, and still running its version: "+Names(added)+".")
	}
	if len(w.CronJobs) > 0 {
		fate := " Rolling back a part doesn't change them."
		if w.Coupling == release.Inseparable || w.Coupling == release.Joint && w.GoesTogether {
			fate = " A rollback includes them."
		}
		lines = append(lines, "CronJobs that changed: "+Names(w.CronJobs)+"."+fate)
	}
	if len(w.Hooks) > 0 {
		lines = append(lines, "Hooks that ran: "+Names(w.Hooks)+". A rollback doesn't undo what they did.")
	}
	return lines
}

// Warnings says what a person must know before the whole release goes back.
func Warnings(w *release.Whole) []string {
	lines := slices.Clone(w.Risks[:min(len(w.Risks), maxSentences)])
	if more := len(w.Risks) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("Further risks: %d. See bakewatch show.", more))
	}
	return Unsaid(nil, append(lines, w.Obstacle))
}

// Unsaid drops the lines that are empty, or that an earlier one contains.
func Unsaid(said, lines []string) (rest []string) {
	for _, line := range lines {
		contains := func(earlier string) bool { return strings.Contains(earlier, line) }
		if line != "" && !slices.ContainsFunc(said, contains) && !slices.ContainsFunc(rest, contains) {
			rest = append(rest, line)
		}
	}
	return rest
}

// Command is a command line with what it is for.
type Command struct{ Purpose, Line string }

// String returns the command as a line of a message.
func (c Command) String() string { return c.Purpose + ": " + c.Line }

// Commands returns what takes back the parts that are left, and what only the release's tool can restore. None of
// them moves an irreversible part.
func Commands(w *release.Whole, left []release.Part, watchSeq uint64) (commands []Command) {
	purpose := "To roll the rest of the release back"
	if len(Failed(w)) > 0 || w.HasMissedStep {
		purpose = "To finish the rollback"
	}
	isToolPending := w.Coupling != release.Inseparable && (!w.GoesTogether || w.Coupling == release.Separate)
	isReversible := !slices.ContainsFunc(w.Parts, func(p release.Part) bool { return p.IsIrreversible })
	if !isReversible && w.Coupling != release.Separate {
		return nil
	}
	canUseTool := isToolPending && w.Coupling == release.Joint && w.Obstacle == ""
	if canUseTool || slices.ContainsFunc(left, func(p release.Part) bool { return p.WatchSeq != 0 && !p.IsIrreversible }) {
		commands = append(commands, Command{purpose, fmt.Sprintf("bakewatch rollback %d --release --reason …", watchSeq)})
		purpose = "Or with the tool that released it"
	}
	needsTool := !canUseTool && (isToolPending || w.HasMissedStep || len(left) > 0)
	if w.Command != "" && needsTool && isReversible {
		commands = append(commands, Command{purpose, w.Command})
	}
	return commands
}

// Left returns the parts of a view or a note that a person may still have to take back. An unwatched part that moved
// with the others isn't among them.
func Left(w *release.Whole) []release.Part {
	return filter(w.Parts, func(p release.Part) bool { return p.State.Remains() && (p.State != "" || !p.Moves) })
}

// IsSplit reports whether a rollback has left parts of the release or its tool behind, and none is under way.
func IsSplit(w *release.Whole) bool {
	has := func(states ...release.State) bool {
		return slices.ContainsFunc(w.Parts, func(p release.Part) bool { return slices.Contains(states, p.State) })
	}
	return (len(Left(w)) > 0 || w.HasMissedStep) && has(release.Verifying, release.RolledBack, release.Failed) && !has(release.RollingBack)
}
