package settings

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

// Reason is why a part of the configuration isn't in force as it is written.
type Reason string

// The reasons are values of a metric's label.
const (
	ReasonError     Reason = "error"
	ReasonRestart   Reason = "restart"
	ReasonOpenWatch Reason = "open-watch"
)

// Unapplied is one difference between the files and what is in force. A reload's answer, the metric and the message
// all come from the same list of them.
type Unapplied struct {
	Name        string // a key of the daemon's file, or a file
	Reason      Reason
	Consequence string
	Cause       string // may be empty; it can quote a file, so it is not for chats
}

// String leaves out the cause.
func (u Unapplied) String() string { return u.Name + ": " + u.Consequence }

// UnappliedError is the answer to a reload that didn't apply everything.
type UnappliedError []Unapplied

func (e UnappliedError) Error() string {
	lines := []string{"not applied as written:"}
	for _, u := range e {
		lines = append(lines, u.String())
		for line := range strings.Lines(u.Cause) {
			lines = append(lines, "  "+strings.TrimSuffix(line, "\n"))
		}
	}
	return strings.Join(lines, "\n")
}

// ListUnapplied returns what isn't in force as it is written, sorted, and once for each name and reason.
func (l *Loader) ListUnapplied() []Unapplied {
	now := l.Settings.Load()
	all := slices.Clone(now.unapplied)
	watches, _ := l.OpenWatches()
	for section, watchSeq := range findRemovedButUsed(now.clients, watches) {
		u := Unapplied{Name: section.String(), Reason: ReasonOpenWatch, Consequence: fmt.Sprintf("it was removed, but open watches such as %d keep it until they end or the daemon restarts", watchSeq)}
		if _, isKept := now.retired[section]; !isKept {
			u.Reason, u.Consequence = ReasonError, fmt.Sprintf("it was removed, so open watches such as %d can't use it; put it back until they end", watchSeq)
		}
		all = append(all, u)
	}
	compare := func(a, b Unapplied) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Reason, b.Reason)) }
	slices.SortStableFunc(all, compare)
	return slices.CompactFunc(all, func(a, b Unapplied) bool { return compare(a, b) == 0 })
}

// listBrokenFiles returns each file with an error, and each plan that has one from its template.
func listBrokenFiles(set configs.LoadedConfig) (broken []Unapplied) {
	errorsByFile := map[string]configs.Problems{}
	for _, file := range set.FilesOnLastGoodPlan {
		errorsByFile[file] = nil
	}
	for _, p := range set.Problems.WithoutWarnings() {
		file := nameLikePlan(set.DaemonConfig, p.File)
		errorsByFile[file] = append(errorsByFile[file], p)
	}
	for file, problems := range errorsByFile {
		u := Unapplied{Name: file, Reason: ReasonError, Cause: problems.String()}
		switch {
		case slices.Contains(set.FilesOnLastGoodPlan, file):
			u.Consequence = "its last good version stays active"
		case file == filepath.Base(set.DaemonConfig.FilePath):
			u.Consequence = "it keeps some plans from loading"
		case slices.ContainsFunc(set.PlansInForce, func(p rules.Plan) bool { return p.File == file }):
			u.Consequence = "it is active, but conflicts with another plan"
		default:
			u.Consequence = "no version of it is active, so it protects nothing"
		}
		broken = append(broken, u)
	}
	return broken
}

// nameLikePlan names a file as Plan.File does.
func nameLikePlan(d *configs.DaemonConfig, file string) string {
	folder, _ := filepath.Abs(filepath.Dir(d.FilePath))
	absolute, _ := filepath.Abs(file)
	relative, _ := filepath.Rel(folder, absolute)
	return cmp.Or(filepath.ToSlash(relative), file)
}
