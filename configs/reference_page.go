package configs

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// GenerateConfigReferencePage returns docs/reference/keys.md, which documents every key of a plan and of
// the daemon's file. It is made from the structs that the files are decoded into.
func GenerateConfigReferencePage(c ComponentCatalog) string {
	planKeys := fmt.Sprint(strict.StructKeyDocs(new(planSettingsDefaults())))
	r := &referencePageWriter{anchorsByTable: map[string]string{planKeys: "a-plan"}}
	r.writeParagraph("# Keys of the plan and of the config file")
	r.writeParagraph("Generated from the code. Other keys are errors. A linked *table* has the keys that are listed there. " +
		"A line that has lost its effect, such as `edition = \"2027\"`, still loads, and `check` says that it can go.")
	r.writeSection("## A plan", "", &planFileContent{DefaultablePlanSettings: planSettingsDefaults()})
	r.writeSection("### `[[rule]]`", "Every rule has these keys and those of its kind. Write counters and histograms as selectors, without functions such as `rate()`. "+
		"PromQL can contain placeholders in label matchers, and `$window` and `$interval` as durations. "+
		"Tests must prove that `max` or `min` is exceeded. `min_requests` and `min_sessions` are only for static thresholds.", &ruleTOMLSection{})
	for _, kind := range c.RuleKinds {
		remark := ""
		if phrase.Kind(kind.Name) != kind.Name {
			remark = fmt.Sprintf("JSON and metrics call it `%s`.", kind.Name)
		}
		r.writeSection(fmt.Sprintf("#### `kind = %q`", phrase.Kind(kind.Name)), remark, kind.NewDefaultOptions())
	}
	r.writeSection("### `[[stage]]`", "Stages that aren't listed bake as long as the plan's `bake`.", &rules.StageSpec{})
	r.writeSection("### `[[rollback]]`", "", new(rollbackSpecDefaults()))
	r.writeSection("### `[[authority]]`", "The first one that matches decides. The keys down to `attribution` are matchers. Those that aren't set match everything.", new(authorityClauseDefaults()))
	r.writeDaemonConfigPart(c)
	return r.markdownBuilder.String()
}

func (r *referencePageWriter) writeDaemonConfigPart(c ComponentCatalog) {
	r.writeSection("## The config file", "Paths are relative to this file. `…_file` and `…_env` name the file or environment variable that holds the value, because secrets can't be in this file. Proxies are only used if they are set here.", daemonConfigDefaults(""))
	r.writeSection("### `[prometheus.NAME]`", "", new(prometheusServerConfigDefaults()))
	if c.NewOIDCOptions != nil {
		r.writeSection("### `[http.oidc]`", "People log in as the person whose `oidc` matches. Needs `external_url` in `[http]`.", c.NewOIDCOptions())
	}
	for _, kind := range c.OnCallProviderKinds {
		r.writeSection(fmt.Sprintf("### `[schedule.%s]`", kind.Name), fmt.Sprintf("For groups with `schedule = \"%s:ID\"`.", kind.Name), kind.NewDefaultOptions())
	}
	r.writeSection("### `[events.NAME]`", "A source of [events](events.md).", &eventsource.Source{})
	r.writeSection("### `[team.NAME]`", "A plan whose `owner` is NAME gets these settings. See [Roll out to several teams](../teams.md).", &team{})
	r.writeSection("### `[workloads.NAME]`", "Plans for [many workloads](../kubernetes.md#plans-for-many-workloads).", new(workloadBlockDefaults()))
	r.writeSection("### `[calendar.NAME]`", "A calendar is on if every key that is set has a matching value.", new(calendarSectionDefaults()))
	r.writeSection("### `[[policy]]`", "All policies that match apply. Matchers that aren't set match everything.", &policyTOMLSection{})
	r.writeSection("### `[[assign]]`", "Later ones win. Matchers that aren't set match everything.", &tierAndLabelAssignment{})
	r.writeSection("### `[logs.NAME]`", "Names [new errors](logs.md). Of several that admit a plan, the first by name applies.", new(logSourceDefaults()))
	r.writeSection("### `[[reserve]]`", "What several of them name is open to the plans of each. What none names is open to all.", &reservation{})
	r.writeSection("### `[preset.NAME]`", "", &instrumentationPreset{})
	r.writeParagraph("### `[template.NAME]`")
	r.writeParagraph("A [template](../rules.md#templates-share-settings-between-services) has the keys of [a plan](#a-plan), except for `" + strings.Join(keysOnlyForPlans, "`, `") + "`.")
	for _, kind := range c.ExecutorKinds {
		r.writeSection(fmt.Sprintf("### `[executor.NAME]` with `use = %q`", kind.Name), "", kind.NewDefaultOptions())
		if kind.NewRollbackOptions != nil {
			r.writeParagraph("In a plan's `with`:")
			r.writeKeyTable(strict.StructKeyDocs(kind.NewRollbackOptions()))
		}
	}
	r.writeSection("### `[channel.NAME]`", "Every channel has these keys and those of its kind.", c.newCommonChannelOptionsOrEmpty())
	for _, kind := range c.ChannelKinds {
		r.writeSection(fmt.Sprintf("### `[channel.NAME]` with `use = %q`", kind.Name), "", kind.NewDefaultOptions())
	}
}

type referencePageWriter struct {
	markdownBuilder strings.Builder
	currentAnchor   string // of the current heading
	lastTable       string
	anchorsByTable  map[string]string // where a nested table's keys are listed, by the text of these keys
}

func (r *referencePageWriter) writeParagraph(text string) {
	r.markdownBuilder.WriteString(text + "\n\n")
}

// writeSection documents the keys of a struct, which holds the defaults.
func (r *referencePageWriter) writeSection(heading, text string, pointer any) {
	r.writeParagraph(heading)
	r.currentAnchor = headingAnchor(heading)
	if text != "" {
		r.writeParagraph(text)
	}
	r.writeKeyTable(strict.StructKeyDocs(pointer))
}

func (r *referencePageWriter) writeKeyTable(keys []strict.KeyDoc) {
	if len(keys) == 0 {
		r.writeParagraph("No other keys.")
		r.lastTable = ""
		return
	}
	if fmt.Sprint(keys) == r.lastTable {
		r.writeParagraph("The same keys as above.")
		return
	}
	r.lastTable = fmt.Sprint(keys)
	r.markdownBuilder.WriteString("| key | type | |\n|---|---|---|\n")
	r.writeKeys("", keys)
	r.markdownBuilder.WriteString("\n")
}

// writeKeys writes a row for each key, followed by rows for the keys of nested tables.
func (r *referencePageWriter) writeKeys(prefix string, keys []strict.KeyDoc) {
	for i, key := range keys {
		if i > 0 && key.Description == keys[i-1].Description {
			continue // token_env is in the row of token_file
		}
		name, text := "`"+prefix+key.Name+"`", key.Description
		if i+1 < len(keys) && key.Description == keys[i+1].Description {
			name += ", `" + prefix + keys[i+1].Name + "`"
		}
		if key.NestedKeys != nil {
			table := fmt.Sprint(key.NestedKeys)
			if anchor, listed := r.anchorsByTable[table]; listed {
				key.Type, key.NestedKeys = fmt.Sprintf("[%s](#%s)", key.Type, anchor), nil
			} else {
				r.anchorsByTable[table] = r.currentAnchor
			}
		}
		if key.Default != "" {
			text += " Default: `" + key.Default + "`."
		}
		fmt.Fprintf(&r.markdownBuilder, "| %s | %s | %s |\n", name, key.Type, strings.ReplaceAll(text, "|", `\|`))
		r.writeKeys(prefix+key.Name+".", key.NestedKeys)
	}
}

var nonAnchorCharsPattern = regexp.MustCompile(`[^a-z0-9_ -]`)

// headingAnchor returns the anchor that GitHub gives to a heading.
func headingAnchor(heading string) string {
	text := nonAnchorCharsPattern.ReplaceAllString(strings.ToLower(strings.TrimLeft(heading, "# ")), "")
	return strings.ReplaceAll(text, " ", "-")
}
