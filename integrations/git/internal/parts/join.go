package parts

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/proposal"
	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/internal/versionname"
	"github.com/bakewatch/bakewatch/rules"
)

// Candidate is a neighbor, with what its own place in Git shows.
type Candidate struct {
	proposal.Neighbor
	// IsLocated means that it is known where its version stands, here or elsewhere.
	IsLocated bool
	// MovedAt is the file and line of its version, if the commit changes that.
	MovedAt string
	// IsMisplaced means that MovedAt is named after the subject, so its plan may point there by mistake.
	IsMisplaced bool
	IsListed    bool // with the subject in shared_versions
}

// IsTogether reports whether two workloads have got the same version in the same namespace.
func IsTogether(a, b release.Workload) bool {
	return a.Namespace != "" && a.Namespace == b.Namespace && a.Environment == b.Environment && versionname.IsSameCode(a.From, b.From)
}

// Join takes the workloads that the repository shows to move, which may include the subject.
func Join(subject release.Workload, moved []release.Workload, candidates []Candidate) (l List) {
	s := newShown(subject, moved)
	isPlanned := map[int]bool{}
	isListed := map[string]bool{} // a plan is a candidate once for each rollback and environment
	for _, c := range candidates {
		if isListed[c.Service] {
			continue
		}
		w := release.Workload{From: versionname.Code(subject.From), To: versionname.Code(subject.To)}
		i, isShown := s.find(c.Workload)
		if isShown {
			w, isPlanned[i] = s.moved[i], true
		}
		// Any plan can name any file. So that alone gives it no power over the service whose version stands there.
		isOneRelease := c.IsListed || IsTogether(subject, c.Workload) || isShown && s.isSubjectNamed ||
			c.GoesWithRelease && c.Environment == subject.Environment && !c.IsMisplaced
		mayBeHidden := len(moved) == 0 && !c.IsLocated && IsTogether(subject, c.Workload) // as in a chart from a registry
		switch {
		case c.MovedAt != "" && !isOneRelease && !c.IsMisplaced:
			l.Foreign = cmp.Or(l.Foreign, fmt.Sprintf("%s has the version of %s (if they share it, list both in the executor's shared_versions)", c.MovedAt, c.Service))
		case c.MovedAt != "" && isOneRelease, isShown:
		case mayBeHidden && c.consentTo(subject, w.To).Power < rules.PowerAuto:
		default:
			continue
		}
		isListed[c.Service] = c.Service != ""
		l.Others = append(l.Others, c.newPart(subject, w))
	}
	for i, w := range s.moved {
		if i != s.own && !isPlanned[i] {
			l.Others = append(l.Others, newUnplannedPart(w))
		}
	}
	slices.SortStableFunc(l.Others, func(a, b Part) int { return cmp.Compare(a.Name, b.Name) })
	return l
}

// newUnplannedPart asks about a StatefulSet, as its derived plan would.
func newUnplannedPart(w release.Workload) Part {
	if w.Kind == "StatefulSet" {
		return Part{w, proposal.Consent{Power: rules.PowerAsk, Why: "it has no plan"}}
	}
	return Part{w, proposal.Consent{Power: rules.PowerAuto}}
}

func (c Candidate) consentTo(subject release.Workload, target string) proposal.Consent {
	if c.ConsentTo == nil {
		return proposal.Consent{Power: rules.PowerAuto}
	}
	return c.ConsentTo(rules.LaneID{Service: subject.Service, Environment: subject.Environment}, target)
}

// newPart adds what the repository says of the workload.
func (c Candidate) newPart(subject, inGit release.Workload) Part {
	w := c.Workload
	w.Kind, w.To = cmp.Or(w.Kind, inGit.Kind), inGit.To
	w.IsIrreversible = w.IsIrreversible || inGit.IsIrreversible
	if !versionname.IsSameCode(w.From, inGit.From) {
		w.From = inGit.From
	}
	return Part{w, c.consentTo(subject, w.To)}
}

// shown is what the repository shows to move, in the subject's spelling.
type shown struct {
	subject        release.Workload
	moved          []release.Workload
	own            int // the subject's index, or -1
	isSubjectNamed bool
}

func newShown(subject release.Workload, moved []release.Workload) shown {
	s := shown{subject: subject, moved: slices.Clone(moved)}
	s.own = findBestName(moved, subject, func(w release.Workload) bool {
		hasNamesake := slices.ContainsFunc(moved, func(o release.Workload) bool { return o.Name == w.Name && o.Namespace != w.Namespace })
		return (!w.IsIrreversible || w.Name == subject.Name) && (!hasNamesake || agree(w.Namespace, subject.Namespace))
	})
	s.isSubjectNamed = s.own >= 0
	if len(moved) == 1 && !moved[0].IsIrreversible && isService(moved[0]) {
		s.own = 0
	}
	for i := range s.moved {
		w := &s.moved[i]
		if w.Namespace == "" || s.own >= 0 && w.Namespace == moved[s.own].Namespace { // the tool may put both elsewhere
			w.Namespace = cmp.Or(subject.Namespace, w.Namespace)
		}
		if w.From == "" || versionname.IsSameCode(w.From, subject.From) && versionname.IsSameCode(w.To, subject.To) {
			w.From, w.To = versionname.Code(subject.From), versionname.Code(subject.To)
		}
	}
	return s
}

// find returns the index of a neighbor's workload. A similar name only counts if the version fits too.
func (s shown) find(neighbor release.Workload) (int, bool) {
	i := findBestName(s.moved, neighbor, func(w release.Workload) bool {
		isSimilar := neighbor.From == "" || versionname.IsSameCode(neighbor.From, w.From)
		if literalName(w) == "" {
			isSimilar = IsTogether(s.subject, neighbor)
		}
		return agree(w.Namespace, neighbor.Namespace) && (w.Name == neighbor.Name || isSimilar)
	})
	return i, i >= 0 && i != s.own && agree(neighbor.Environment, s.subject.Environment)
}

// findBestName allows for what kustomize and Helm add to a name. The longest one wins, and -1 means none.
func findBestName(moved []release.Workload, wanted release.Workload, mayBe func(release.Workload) bool) int {
	best, bestLength := -1, -1
	for i, w := range moved {
		name := literalName(w)
		length := len(name)
		if w.Name == wanted.Name {
			length = math.MaxInt
		}
		fits := name == "" || strings.Contains("-"+wanted.Name+"-", "-"+name+"-")
		if fits && length > bestLength && isService(w) && mayBe(w) {
			best, bestLength = i, length
		}
	}
	return best
}

func literalName(w release.Workload) string { return strings.Trim(w.Name, "*-") }
func isService(w release.Workload) bool     { return w.Kind != "CronJob" && w.Kind != "Job" }
func agree(a, b string) bool                { return a == b || a == "" || b == "" }
