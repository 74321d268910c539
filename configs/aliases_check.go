package configs

import (
	"fmt"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
)

// These bound the work for an event, since a glob with many wildcards is slow to match.
const (
	maxAliases           = 50
	maxWildcardsPerAlias = 4
	maxGlobAliasBytes    = 256
)

func checkAliases(t strict.Table, aliases []string) {
	if len(aliases) > maxAliases {
		t.AddError("aliases", fmt.Sprintf("aliases: there are %d, but at most %d are allowed", len(aliases), maxAliases), `use a glob such as "argocd/shop-*"`)
	}
	for i, alias := range aliases {
		key, quoted := fmt.Sprint("aliases.", i), fmt.Sprintf("aliases: %q", strict.ShortenText(alias))
		switch {
		case !doublestar.ValidatePattern(alias) || strings.Count(alias, "*")+strings.Count(alias, "{") > maxWildcardsPerAlias:
			t.AddError(key, quoted+" is not a simple glob", fmt.Sprintf("use up to %d stars: * stands for anything but /, and ** also for /", maxWildcardsPerAlias))
		case len(alias) > maxGlobAliasBytes && (isGlob(alias) || strings.Contains(alias, `\`)):
			t.AddError(key, fmt.Sprintf("%s is longer than %d bytes", quoted, maxGlobAliasBytes), "split it into several aliases")
		case len(splitIntoWords(alias)) == 0:
			t.AddError(key, quoted+" would match other services", `write what your tool sends, such as "argocd/shop"`)
		}
	}
}
