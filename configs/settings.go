package configs

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
)

const validNameHint = "use up to 128 letters, digits and . _ / @ : + -, starting with a letter or digit, without two dots in a row"

// maxWaitIfUnsure is for how long a breach can keep a watch open after its bake.
const maxWaitIfUnsure = rules.Duration(30 * time.Minute)

// checkPlanSettings checks the settings of [defaults] or of a plan.
func checkPlanSettings(t strict.Table, s DefaultablePlanSettings) {
	addErrorIfDurationNotPositive(t, map[string]rules.Duration{
		"bake": s.BakeDuration, "roll_out": s.MaxRolloutDuration, "interval": s.EvaluationInterval, "window": s.QueryWindow, "blind_for": s.MaxBlindDuration,
	})
	if t.HasKey("tier") && (s.Tier < 1 || s.Tier > 4) {
		t.AddError("tier", fmt.Sprintf("tier must be 1 (most critical) to 4, not %d", s.Tier), "")
	}
	checkLinks(t, s.Links)
	checkLaterLooks(t, s.LaterLooks)
	addErrorIfListEmpty(t, "environments")
	for i, environment := range s.CoveredEnvironments {
		key := fmt.Sprintf("environments.%d", i)
		if !rules.IsValidName(environment) {
			t.AddError(key, fmt.Sprintf("environments: %q is not a valid name", strict.ShortenText(environment)), validNameHint)
		} else if slices.Index(s.CoveredEnvironments, environment) < i {
			t.AddError(key, fmt.Sprintf("environments: %q is listed twice", environment), "remove one of them")
		}
	}
	if s.EvaluationInterval > 0 && s.EvaluationInterval < rules.Duration(time.Second) {
		t.AddError("interval", "interval must be at least 1s", "")
	}
	if s.WaitIfUnsure != nil && *s.WaitIfUnsure > maxWaitIfUnsure {
		t.AddError("wait_if_unsure", fmt.Sprintf("wait_if_unsure must be at most %s", maxWaitIfUnsure), `to leave such rollbacks to people, set decide = "ask"`)
	}
	checkSeriesSelection(t.Subtable("select"), s.SeriesSelection)
}

func checkRelatedPlanDurations(t strict.Table, s DefaultablePlanSettings) {
	for _, c := range []struct {
		isWrong      bool
		key, message string
	}{
		{s.MinBakeDuration > s.BakeDuration, "bake_min", fmt.Sprintf("bake_min (%s) must not be longer than bake (%s)", s.MinBakeDuration, s.BakeDuration)},
		{s.WarmUpDuration >= s.BakeDuration, "warm_up", fmt.Sprintf("warm_up (%s) must be shorter than bake (%s), or no evaluation counts", s.WarmUpDuration, s.BakeDuration)},
		{s.EvaluationInterval > s.QueryWindow, "window", fmt.Sprintf("window (%s) must not be shorter than interval (%s)", s.QueryWindow, s.EvaluationInterval)},
		{s.EvaluationInterval > s.BakeDuration, "interval", fmt.Sprintf("interval (%s) must not be longer than bake (%s)", s.EvaluationInterval, s.BakeDuration)},
	} {
		if c.isWrong {
			t.AddError(c.key, c.message, "")
		}
	}
}

func addErrorIfDurationNotPositive(t strict.Table, durations map[string]rules.Duration) {
	for _, key := range slices.Sorted(maps.Keys(durations)) {
		if durations[key] <= 0 {
			t.AddError(key, key+" must be longer than 0s", "")
		}
	}
}

// addErrorIfListEmpty reports an empty list, because it could mean all or none.
func addErrorIfListEmpty(t strict.Table, keys ...string) {
	for _, key := range keys {
		if list, is := t.Values()[key].([]any); is && len(list) == 0 {
			t.AddError(key, key+" must not be empty", "remove it, or add a value")
		}
	}
}

// rejectKeys reports those of the keys that are set. The reason follows the key, such as "is only for scrape".
func rejectKeys(t strict.Table, keys []string, reason, hint string) {
	for _, key := range keys {
		if t.HasKey(key) {
			t.AddError(key, key+" "+reason, hint)
		}
	}
}

func checkSeriesSelection(t strict.Table, s rules.SeriesSelection) {
	methods := 0
	for _, set := range []bool{s.VersionLabel != "", s.VersionJoin != nil, len(s.SlotMatchers) > 0, s.PodLabel != ""} {
		if set {
			methods++
		}
	}
	if methods > 1 {
		t.AddError("", "select: only one of version, join, slots and pods is allowed", "keep the one that tells versions apart")
	}
	checkLabelMatchers(t, "match", s.LabelMatchers)
	checkProbes(t, s)
	if s.VersionLabel != "" {
		checkLabelName(t, "version", s.VersionLabel)
	}
	if s.PodLabel != "" {
		checkLabelName(t, "pods", s.PodLabel)
	}
	if j := s.VersionJoin; j != nil {
		checkVersionJoin(t, *j)
	}
	for slot, match := range s.SlotMatchers {
		if len(match) == 0 {
			t.AddError("slots."+slot, fmt.Sprintf("slots: %q has no matchers", slot), `add them, such as blue = { instance = "10.0.0.1:9100" }`)
		}
		checkLabelMatchers(t, "slots."+slot, match)
	}
}

func checkVersionJoin(t strict.Table, j rules.VersionJoin) {
	if j.MetricName == "" || len(j.SharedLabels) == 0 || j.VersionLabel == "" {
		t.AddError("join", "join needs metric, on and label", `write it like { metric = "target_info", on = ["job", "instance"], label = "service_version" }`)
		return
	}
	if !model.LegacyValidation.IsValidMetricName(withoutDots(j.MetricName)) {
		t.AddError("join.metric", fmt.Sprintf("join.metric: %q is not a valid metric name", strict.ShortenText(j.MetricName)), "")
	}
	checkLabelName(t, "join.label", j.VersionLabel)
	for i, label := range j.SharedLabels {
		checkLabelName(t, fmt.Sprintf("join.on.%d", i), label)
	}
}

// withoutDots lets a name have dots wherever it may have digits, as OpenTelemetry's do.
func withoutDots(name string) string { return strings.ReplaceAll(name, ".", "0") }

func checkLabelName(t strict.Table, key, label string) {
	if !model.LegacyValidation.IsValidLabelName(withoutDots(label)) {
		t.AddError(key, fmt.Sprintf("%s: %q is not a valid label name", key, strict.ShortenText(label)), "use letters, digits, dots and _, starting with a letter or _")
	}
}

// labelMatcherPlaceholders can be used in label matchers.
var labelMatcherPlaceholders = []string{"$service", "$environment", "$version", "$previous", "$flag", "$cohort", "$slot"}

var placeholderPattern = regexp.MustCompile(`\$\$|(\$[a-z_]{2,})`)

func checkLabelMatchers(t strict.Table, key string, match map[string]string) {
	for _, label := range slices.Sorted(maps.Keys(match)) {
		checkLabelName(t, key+"."+label, label)
		for _, found := range placeholderPattern.FindAllStringSubmatch(match[label], -1) {
			if found[1] != "" && !slices.Contains(labelMatcherPlaceholders, found[1]) {
				t.AddError(key+"."+label, fmt.Sprintf("%s.%s: unknown placeholder %s", key, label, found[1]), strict.DidYouMeanHint(found[1], labelMatcherPlaceholders)+" (write $$ for a dollar sign)")
			}
		}
	}
}
