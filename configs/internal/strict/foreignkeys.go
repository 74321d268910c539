package strict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// foreignKey has words that other tools use for one of our keys.
type foreignKey struct {
	words string // separated by spaces
	key   string // the hint is only for tables that have it
	hint  string // empty: it only names the key
}

// foreignKeys are tried in this order.
var foreignKeys = []foreignKey{
	{"threshold limit maximum max_value max_rate max_error_rate error_rate failure_limit", "max", ""},
	{"minimum min_value", "min", ""},
	{"type metric", "kind", ""},
	{"type kind provider", "use", ""},
	{"percentile p99 p95", "quantile", "write quantile = 0.99 for the 99th percentile"},
	{"query promql expression", "expr", ""},
	{"query promql expression expr", "errors", `write kind = "query" for your own PromQL, or give errors and requests a selector each`},
	{"duration pending_period consecutive", "for", ""},
	{"interval period range lookback", "window", ""},
	{"initial_delay grace_period delay warmup", "warm_up", ""},
	{"duration bake_time soak observation_period", "bake", ""},
	{"min_samples min_count sample_size", "min_requests", ""},
	{"dry_run", "shadow", "write shadow = true to only record"},
	{"dry_run", "mode", `write mode = "notify" to say what would be done, or "shadow" to only record it`},
	{"action on_failure on_breach", "decide", ""},
	{"action on_failure on_breach", "severity", `write severity = "warning" to ask, or "info" to notify. The plan's authority says who decides`},
	{"approvers", "needs", ""},
	{"timeout", "within", ""},
	{"team", "owner", ""},
	{"name app", "service", ""},
	{"metrics analysis checks", "rule", "write [[rule]]"},
	{"slack", "channel", `write [channel.NAME] with use = "slack", and name it in [notify]`},
	{"pagerduty", "channel", `write [channel.NAME] with use = "pagerduty", and name it in [notify]`},
	{"alertmanager email teams discord webhook receivers notifications", "channel", "write [channel.NAME] with use = …, and name it in [notify]"},
	{"slack pagerduty alertmanager email notifications", "notify", "name a [channel.NAME] of the config file in notify"},
	{"subject subjects topic", "stream", "events arrive on deployments.ENVIRONMENT.SERVICE. For another subject, write [events.NAME] with subject"},
	{"address endpoint host", "url", ""},
}

// maxKeyLists in one file keep its errors readable.
const maxKeyLists = 5

// unknownKeyHint names the key that was probably meant, or else all that exist.
func (t Table) unknownKeyHint(key string, known []string) string {
	word := strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(key))
	hint := cmp.Or(
		findForeignHint(known, func(words []string) bool { return slices.Contains(words, word) }),
		similarWordHint(key, known),
		findForeignHint(known, func(words []string) bool { return isLongWord(word) && userfile.FindSimilarWord(word, words) != "" }),
		DidYouMeanHint(key, known),
	)
	if hint != "" || len(known) == 0 || len(t.file.Problems) >= maxKeyLists {
		return hint
	}
	return "the keys here are " + strings.Join(slices.Compact(slices.Sorted(slices.Values(known))), ", ")
}

// isLongWord is true if a misspelling can hardly be another word.
func isLongWord(word string) bool { return len(word) >= len("treshold") }

// findForeignHint gives isMeant the words without their underscores.
func findForeignHint(known []string, isMeant func(words []string) bool) string {
	for _, f := range foreignKeys {
		if slices.Contains(known, f.key) && isMeant(strings.Fields(strings.ReplaceAll(f.words, "_", ""))) {
			return cmp.Or(f.hint, fmt.Sprintf("did you mean %q?", f.key))
		}
	}
	return ""
}
