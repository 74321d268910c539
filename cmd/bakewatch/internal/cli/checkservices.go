package cli

import (
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/livecheck"
)

// foldedNotes is what check --live prints before the problems.
type foldedNotes struct {
	serviceLines []string
	unfolded     []livecheck.LocatedFinding
}

// checkedService is what the one line of a service is made of.
type checkedService struct {
	levels map[livecheck.Level]bool // of its problems
	gists  []string
}

// foldNotesByService puts one line for each service in place of its live notes. The notes that check has without
// --live stay, because they say that a file may not mean what its author thinks.
func (f configCheckResult) foldNotesByService(notes, problems []livecheck.LocatedFinding) (folded foldedNotes) {
	services := f.groupProblemsByService(problems)
	isLive := map[livecheck.LocatedFinding]bool{}
	for _, finding := range f.liveFindings {
		isLive[finding] = true
	}
	for _, note := range notes {
		s := services[note.Service]
		if s == nil || !isLive[note] {
			folded.unfolded = append(folded.unfolded, note)
			continue
		}
		if note.Gist != "" && !slices.Contains(s.gists, note.Gist) {
			s.gists = append(s.gists, note.Gist)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		folded.serviceLines = append(folded.serviceLines, name+": "+services[name].describe())
	}
	return folded
}

// groupProblemsByService has an entry for each service with a valid plan.
func (f configCheckResult) groupProblemsByService(problems []livecheck.LocatedFinding) map[string]*checkedService {
	services := map[string]*checkedService{}
	for _, plan := range f.validPlans {
		if services[plan.Service] == nil {
			services[plan.Service] = &checkedService{levels: map[livecheck.Level]bool{}}
		}
		for _, problem := range problems {
			isInItsFile := problem.Service == "" && problem.File == plan.File
			if problem.Service == plan.Service || isInItsFile || isSharedAnswerMissing(problem) {
				services[plan.Service].levels[problem.Level] = true
			}
		}
	}
	return services
}

// isSharedAnswerMissing is true of a server that is away. That is reported once, however many plans use it.
func isSharedAnswerMissing(problem livecheck.LocatedFinding) bool {
	isAboutServer := problem.Service == "" || problem.CheckName == logsCheckName
	return problem.Level == livecheck.LevelUnknown && isAboutServer
}

func (s *checkedService) describe() string {
	return strings.Join(slices.Concat([]string{s.describeProblems()}, s.gists), ". ") + "."
}

func (s *checkedService) describeProblems() string {
	switch {
	case s.levels[livecheck.LevelError]:
		return "has errors"
	case s.levels[livecheck.LevelWarning]:
		return "has warnings"
	case s.levels[livecheck.LevelUnknown]:
		return "an answer is missing"
	}
	return "no problems"
}
