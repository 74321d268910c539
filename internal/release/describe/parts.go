// Package describe has the sentences about a release that messages, the command line and the dashboard share. They stay
// short however many parts there are.
package describe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/release"
	"github.com/bakewatch/bakewatch/rules"
)

// These fit a message on a phone. `bakewatch show` has the rest.
const (
	maxNames        = 20
	maxNamesInTitle = 2
	maxSentences    = 5
)

// Names returns "web, worker and 180 more".
func Names(names []string) string {
	if more := len(names) - maxNames; more > 1 {
		names = append(slices.Clone(names[:maxNames]), fmt.Sprintf("%d more", more))
	}
	return rules.JoinAnd(names)
}

// Name returns a part's service, or else its workload.
func Name(p release.Part) string {
	if p.Service != "" {
		return p.Service
	}
	return strings.TrimSpace(p.Kind + " " + strings.TrimPrefix(p.Namespace+"/"+p.Name, "/"))
}

// Title returns what people call the release.
func Title(w *release.Whole) string { return cmp.Or(w.Name, "the release") }

// Standing continues a part's name: "is back on 1.0.0".
func Standing(p release.Part) string {
	target := cmp.Or(p.To, "its previous version")
	switch p.State {
	case release.Live:
		return "runs " + cmp.Or(p.Live, p.From, "the new version")
	case release.RollingBack:
		return "is being rolled back to " + target
	case release.Verifying:
		return "is back on " + target + ", and is being checked"
	case release.RolledBack:
		return "is back on " + target
	case release.Failed:
		if p.Live == "" {
			return "may still run " + cmp.Or(p.From, "the new version")
		}
		if p.Live == p.To {
			return "is set to " + p.To + ", but its rollback didn't finish"
		}
		return "still runs " + p.Live
	case release.Replaced:
		if p.Live == "" || p.Live == p.From {
			return "was deployed again or deleted"
		}
		return "runs " + p.Live + " now"
	}
	if p.Moves {
		return "moves with the others, but isn't watched"
	}
	return "isn't watched"
}

// RunsWhere says where each part stands, those that failed first.
func RunsWhere(w *release.Whole) []string {
	failed := Failed(w)
	others := filter(w.Parts, func(p release.Part) bool { return p.State != release.Failed })
	return slices.Concat(standings(failed), standings(others), reasons(slices.Concat(failed, others)))
}

// Failed returns the parts whose rollback failed.
func Failed(w *release.Whole) []release.Part {
	return filter(w.Parts, func(p release.Part) bool { return p.State == release.Failed })
}

func standings(parts []release.Part) []string {
	return perGroup(parts, Standing, func(names []string, standing string) string {
		if len(names) > 1 {
			return "Each of " + Names(names) + " " + standing + "."
		}
		return names[0] + " " + standing + "."
	})
}

func reasons(parts []release.Part) []string {
	return perGroup(parts, func(p release.Part) string { return p.Why }, func(names []string, why string) string {
		if len(names) > 1 {
			return "For each of " + Names(names) + ": " + why
		}
		return names[0] + ": " + why
	})
}

// perGroup writes one sentence for all parts of which the same is true.
func perGroup(parts []release.Part, factOf func(release.Part) string, write func(names []string, fact string) string) (sentences []string) {
	var facts []string
	namesByFact := map[string][]string{}
	for _, p := range parts {
		fact := factOf(p)
		if fact != "" && namesByFact[fact] == nil {
			facts = append(facts, fact)
		}
		namesByFact[fact] = append(namesByFact[fact], Name(p))
	}
	var omitted []string
	for _, fact := range facts {
		if len(sentences) < maxSentences {
			sentences = append(sentences, write(namesByFact[fact], fact))
		} else {
			omitted = append(omitted, namesByFact[fact]...)
		}
	}
	if len(omitted) > 0 {
		sentences = append(sentences, "For "+Names(omitted)+", see bakewatch show.")
	}
	return sentences
}

func filter(parts []release.Part, keep func(release.Part) bool) []release.Part {
	return slices.DeleteFunc(slices.Clone(parts), func(p release.Part) bool { return !keep(p) })
}

func each(parts []release.Part, text func(release.Part) string) (texts []string) {
	for _, p := range parts {
		texts = append(texts, text(p))
	}
	return texts
}
