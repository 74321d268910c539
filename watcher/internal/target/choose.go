// Package target chooses the version that a rollback goes back to: the one that served before, unless something speaks
// against it. It knows no journal and sends no query.
//
// Start reading at Choose. A Record is the last word on how a version served, and Record.WithReading brings it up to date.
package target

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// longLife is about a working day. Users and data may depend on a version that was live for longer.
const longLife = 12 * time.Hour

// maxNamedSkips keeps a page short.
const maxNamedSkips = 3

// Version is one that was live before. Its reasons are sentences that name it, and are empty if they don't apply.
type Version struct {
	Name    string
	LiveFor time.Duration

	// Barred says why no one may go back to it: it was rolled back, or it never served.
	Barred string
	// Against says why Bakewatch doesn't go back to it, although a person may: it did harm, or a later release fixes it.
	Against string
	// Unconfirmed says why a person must confirm it.
	Unconfirmed string
	// Doubt is only told.
	Doubt string
}

// IsFit reports whether nothing speaks against the version.
func (v Version) IsFit() bool { return v.Barred == "" && v.Against == "" }

// Choose takes the versions with the one first that served last. If none is fit, people may still confirm that one.
func Choose(versions []Version) authority.RollbackTarget {
	if len(versions) == 0 {
		return authority.RollbackTarget{MissingReason: "No earlier version is known."}
	}
	for i, v := range versions {
		if v.IsFit() {
			return skip(versions[:i], v.AsTarget())
		}
	}
	return versions[0].AsTarget()
}

// AsTarget is for a version that a plan, a tool or a person insists on.
func (v Version) AsTarget() authority.RollbackTarget {
	if v.Barred != "" {
		return authority.RollbackTarget{MissingReason: v.Barred}
	}
	return authority.RollbackTarget{Version: v.Name, DoubtReason: cmp.Or(v.Against, v.Unconfirmed), Remark: v.Doubt}
}

// skip names the versions that served after the target.
func skip(skipped []Version, t authority.RollbackTarget) authority.RollbackTarget {
	var remarks []string
	for i, v := range skipped {
		needsPerson := v.Barred == "" && v.LiveFor > longLife && t.Alternative == ""
		if needsPerson {
			t.Alternative = v.Name
			t.DoubtReason = join(fmt.Sprintf("Rolling back to %s would undo %s, which was live for %s.", t.Version, v.Name, rules.Duration(v.LiveFor.Round(time.Minute))), t.DoubtReason)
		}
		if i < maxNamedSkips || needsPerson {
			remarks = append(remarks, "The rollback skips "+v.Name+". "+cmp.Or(v.Barred, v.Against))
		}
	}
	if more := len(skipped) - len(remarks); more > 0 {
		remarks = append(remarks, fmt.Sprintf("It skips %d more.", more))
	}
	t.Remark = join(append(remarks, t.Remark)...)
	return t
}

func join(sentences ...string) string { return strings.TrimSpace(strings.Join(sentences, " ")) }
