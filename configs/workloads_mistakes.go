package configs

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// maxMistakeLength leaves room for the rest of an Event's message.
const maxMistakeLength = 500

// withMistakes returns a plan that never acts without people, and says why. It returns the mistakes as warnings.
func withMistakes(p rules.Plan, mistakes Problems) (rules.Plan, Problems) {
	if len(mistakes) == 0 {
		return p, nil
	}
	warnings := slices.Clone(mistakes)
	for i := range warnings {
		warnings[i].File, warnings[i].IsWarning = cmp.Or(warnings[i].File, p.File), true
	}
	text := describeMistake(mistakes[0])
	if more := len(mistakes) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	p.Origin.Mistake = cmp.Or(p.Origin.Mistake, text)
	if _, hash, err := encodeAndHashPlan(p); err == nil { // it was encoded before
		p.Hash = hash
	}
	return p, warnings
}

func describeMistake(p Problem) string {
	place := p.SectionName
	if place != "" && p.Line > 0 {
		place += fmt.Sprintf(", line %d", p.Line)
	}
	text := strings.TrimPrefix(place+": "+p.Message, ": ")
	if p.Hint != "" {
		text += "; " + p.Hint
	}
	return fmt.Sprintf("%.*s", maxMistakeLength, printable.Line(text))
}

// blameAnnotation takes the errors that a plan has only with its annotation. Those at a key of the template lose their line.
func blameAnnotation(file string, errs Problems) (mistakes Problems) {
	for _, p := range errs.SortedWithoutDuplicates() {
		if p.File != file {
			p.File, p.Line, p.Column, p.SourceExcerpt = file, 0, 0, ""
		}
		p.SectionName = "the annotation " + planorigin.Annotation
		mistakes = append(mistakes, p)
	}
	return mistakes
}

func listUnknownAnnotations(w Workload) (mistakes Problems) {
	for _, unknown := range w.Annotations.Unknown {
		p := Problem{Message: fmt.Sprintf("the annotation %s means nothing", unknown.Name), Hint: "remove it"}
		if unknown.Meant != "" {
			p.Hint = fmt.Sprintf("did you mean %s?", unknown.Meant)
		}
		mistakes = append(mistakes, p)
	}
	return mistakes
}

// brokenPlanFile has no version in force. What it is about is only a guess, because it may not even be TOML.
type brokenPlanFile struct {
	file, team        string
	names, namespaces []string
	firstError        Problem
}

// keysThatNameWorkloads count with typos too.
var keysThatNameWorkloads = []string{"service", "deployment", "statefulset", "daemonset", "rollout"}

var keyAndWord = regexp.MustCompile(`(\w+)["']?[ \t]*[=:][ \t]*["']?([\w.-]+)`)

var commentLine = regexp.MustCompile(`(?m)^[ \t]*#.*$`)

// readBrokenPlanFile takes the errors of that file.
func (d *DaemonConfig) readBrokenPlanFile(file string, errs Problems) brokenPlanFile {
	broken := brokenPlanFile{file: file, names: []string{strings.TrimSuffix(path.Base(file), path.Ext(file))}, firstError: Problem{Message: "it can't be used"}}
	if len(errs) > 0 {
		broken.firstError = errs[0]
	}
	text, _ := d.planFolders().readPlanFile(d.resolvePath(file)) // then its name must do
	owner := ""
	for _, found := range keyAndWord.FindAllStringSubmatch(commentLine.ReplaceAllString(string(text), ""), -1) {
		switch key, word := found[1], found[2]; {
		case key == "owner":
			owner = word
		case key == "namespace":
			broken.namespaces = append(broken.namespaces, word)
		case key != "rollback" && userfile.FindSimilarWord(key, keysThatNameWorkloads) != "":
			broken.names = append(broken.names, word)
		}
	}
	broken.team = d.teamOfFile(file, owner)
	return broken
}

// mayBeAbout is false where the file couldn't take the workload even if it were right. So it affects no other team.
func (d *DaemonConfig) mayBeAbout(broken brokenPlanFile, w Workload) bool {
	isNamed := slices.Contains(broken.names, w.Name) || slices.Contains(broken.names, w.Name+"."+w.Namespace)
	isInNamespace := len(broken.namespaces) == 0 || slices.Contains(broken.namespaces, w.Namespace)
	isOfOtherTeam := broken.team != "" && !d.reservedForTeams.namespaces.allows(w.Namespace, broken.team)
	return isNamed && isInNamespace && !isOfOtherTeam && d.reserved.namespaces.allows(w.Namespace, broken.file)
}

func (s LoadedConfig) listBrokenFilesAbout(w Workload) (mistakes Problems) {
	for _, broken := range s.brokenFiles {
		if !s.DaemonConfig.mayBeAbout(broken, w) {
			continue
		}
		p := Problem{SectionName: "its plan file " + broken.file, Message: broken.firstError.Message, Hint: broken.firstError.Hint}
		if s.DaemonConfig.makePathRelativeToDaemonConfig(broken.firstError.File) == broken.file && broken.firstError.Line > 0 {
			p.SectionName += fmt.Sprintf(", line %d", broken.firstError.Line)
		}
		mistakes = append(mistakes, p)
	}
	return mistakes
}
