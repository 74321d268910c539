package configs

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// LocatePlanKey returns a Problem with only the position of a dotted key of a plan, or of its rule with this name.
// If the plan's file doesn't set the key, it is the position of what comes closest, such as the rule or the preset.
func (d *DaemonConfig) LocatePlanKey(plan rules.Plan, ruleName, key string) Problem {
	file, _ := strict.ReadTOMLFile(d.resolvePath(plan.File))
	root := file.RootTable()
	renamePlanKeys(root)
	tables := root.TableArray("rule")
	if i := slices.IndexFunc(tables, func(t strict.Table) bool { return cmp.Or(t.StringOrEmpty("name"), t.StringOrEmpty("kind")) == ruleName }); i >= 0 {
		return positionOfKey(tables[i], key)
	}
	candidates := []string{key, "extends", "service"}
	switch {
	case key == "alerts":
	case key == "probes" && root.HasKey(blackboxKey):
		candidates = []string{blackboxKey}
	case ruleName != "":
		candidates = []string{"preset", "extends", "service"}
	case strings.HasPrefix(key, "select."):
		if way, _, _ := strings.Cut(strings.TrimPrefix(key, "select."), "."); !root.Subtable("select").HasKey(way) {
			candidates = []string{"preset", "extends", "select", "service"}
		}
	}
	for _, candidate := range candidates {
		if p := positionOfKey(root, candidate); p.Line > 0 {
			return p
		}
	}
	return Problem{File: file.FilePath}
}

// LocateKey is LocatePlanKey for a key of the daemon's file.
func (d *DaemonConfig) LocateKey(key string) Problem {
	file, _ := strict.ReadTOMLFile(d.FilePath)
	return positionOfKey(file.RootTable(), key)
}

func positionOfKey(t strict.Table, key string) Problem {
	return t.WithSectionName("").NewProblemAtKey(key)
}

// FindSimilarWord returns the known word that was probably meant, or "".
func FindSimilarWord(wrong string, known []string) string {
	return userfile.FindSimilarWord(wrong, known)
}
