package argocd

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/internal/undo"
)

func (r Result) isDeletion() bool { return r.Status == "Pruned" }

// IsCreation reports whether the object is missing now.
func (r Result) IsCreation() bool { return strings.HasSuffix(r.Message, " created (dry run)") }

// Plan sorts what differs from the good sync.
type Plan struct {
	Safe, Risky []Result
	Risks       []string // a sentence for each of Risky
}

// Add sorts in a difference. What is known of the live object adds a harm: a format for its name, or "".
func (p *Plan) Add(r Result, knownHarm string) {
	harm := undo.Change{Kind: r.GroupKind(), IsCreation: r.IsCreation(), IsDeletion: r.isDeletion()}.Harm()
	switch {
	case r.isDeletion() && r.GroupKind() == undo.ConfigMapKind: // nothing uses it, so it is not worth a question
		return
	case r.isDeletion() && knownHarm == undo.ChangesIrreversible:
		harm = undo.Deletes + ", which is declared irreversible"
	case r.isDeletion():
		harm = undo.Deletes
	case harm == "":
		harm = knownHarm
	}
	if harm == "" {
		p.Safe = append(p.Safe, r)
		return
	}
	p.Risky = append(p.Risky, r)
	p.Risks = append(p.Risks, "Argo CD would "+fmt.Sprintf(harm, r)+".")
	slices.SortFunc(p.Risks, func(a, b string) int { return cmp.Or(rankRisk(a)-rankRisk(b), cmp.Compare(a, b)) })
}

// rankRisk puts deletions first, because a message shows only a few risks.
func rankRisk(risk string) int {
	if strings.HasPrefix(risk, "Argo CD would delete") {
		return 0
	}
	return 1
}

// stepFormat is stored in journals.
const stepFormat = "argocd %s %s to %d parts until %d rest %t risks %s"

// Step is a rollback that can be decided on.
type Step struct {
	Namespace, Name string
	EntryID         int
	// PartsUntil is when the last of its parts was deployed, in Unix seconds. No one has decided on a later one.
	PartsUntil int64
	// TakesRest means that its risks are those of a Plan. Without that, it takes only what is safe.
	TakesRest bool
	riskHash  string
}

// WithRisks binds the step to its risks, so that people accept only those that they saw.
func (s Step) WithRisks(risks []string) Step {
	s.riskHash = fmt.Sprintf("%.6x", sha256.Sum256([]byte(strings.Join(risks, "\n"))))
	return s
}

// ParseStep reports false for the step of another tool.
func ParseStep(text string) (s Step, ok bool) {
	_, err := fmt.Sscanf(text, stepFormat, &s.Namespace, &s.Name, &s.EntryID, &s.PartsUntil, &s.TakesRest, &s.riskHash)
	return s, err == nil
}

func (s Step) String() string {
	return fmt.Sprintf(stepFormat, s.Namespace, s.Name, s.EntryID, s.PartsUntil, s.TakesRest, s.riskHash)
}

// Command is the rollback for people to type. It prunes nothing.
func (s Step) Command() string {
	return fmt.Sprintf("argocd app rollback %s/%s %d", s.Namespace, s.Name, s.EntryID)
}
