package configs

import (
	"cmp"
	"maps"
	"slices"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/internal/paging"
	"github.com/bakewatch/bakewatch/internal/planorigin"
	"github.com/bakewatch/bakewatch/rules"
)

// editionName is the year of a set of defaults. Only this file knows what one means.
type editionName string

// firstEdition is that of a file without the line.
const firstEdition, latestEdition editionName = "2026", planorigin.LatestEdition

// ValidValues lists the editions, oldest first.
func (editionName) ValidValues() []string {
	return []string{string(firstEdition), string(latestEdition)}
}

func (e editionName) String() string { return "edition " + string(e) }

// editionRow is another default for an ordinary key. A released edition never changes.
type editionRow struct {
	since editionName
	place rowPlace
	key   string
	value any // as TOML decodes it
}

// rowPlace is the table that has a row's key.
type rowPlace string

const (
	inPlan     rowPlace = ""
	inScanRule rowPlace = "security-scan" // a rule's place is its kind
	inHTTP     rowPlace = "http"          // of the config file
	inSource   rowPlace = "events"

	inClusterRollback rowPlace = "kubernetes" // the place of a rollback's `with` is its executor's kind

	inPagerDuty    rowPlace = "pagerduty" // a channel's place is its kind too
	inAlertmanager rowPlace = "alertmanager"
	inChat         rowPlace = "chat without threads" // of any kind
)

var editionRows = []editionRow{
	{"2027", inPlan, "pace", "quick"},
	{"2027", inPlan, "merge_rules", true},
	{"2027", inPlan, "max_decides", true},
	{"2027", inPlan, "refusals_roll_back", true},
	{"2027", inPlan, "page_on_harm", true},
	{"2027", inPlan, "page_once", true},
	{"2027", inPlan, "wait_for_instances", true},
	{"2027", inPlan, "watch_configmaps", true},
	{"2027", inClusterRollback, "restore_configmaps", true},
	{"2027", inScanRule, "new_only", true},
	{"2027", inScanRule, "ask_without_old_scan", true},
	{"2027", inHTTP, "guard_ready", true},
	{"2027", inSource, "watch_from_start", true},
	{"2027", inChat, "messages", "results"},
	{"2027", inPagerDuty, "alert_on_rollback", true},
	{"2027", inAlertmanager, "name_by_severity", true},
	{"2027", inAlertmanager, "keep_outage_critical", true},
}

// editionOf is empty for a table without the line, or with one that decoding will refuse.
func editionOf(t strict.Table) editionName {
	name := t.StringOrEmpty("edition")
	if !slices.Contains(firstEdition.ValidValues(), name) {
		return ""
	}
	return editionName(name)
}

// defaultsIn returns the edition's values for one place, without the keys that any of the tables writes.
func (e editionName) defaultsIn(place rowPlace, written ...strict.Table) map[string]any {
	values := map[string]any{}
	for _, row := range editionRows {
		isWritten := slices.ContainsFunc(written, func(t strict.Table) bool { return t.HasKey(row.key) })
		if row.place == place && row.since <= e && !isWritten {
			values[row.key] = row.value
		}
	}
	return values
}

// withDaemonRows takes the config file.
func withDaemonRows(root strict.Table) strict.Table {
	edition, key := editionOf(root), string(inHTTP)
	_, isTable := root.Values()[key].(map[string]any)
	if edition <= firstEdition || root.HasKey(key) && !isTable {
		return root
	}
	return root.WithSubtable(key, root.Subtable(key).WithDefaults(edition.defaultsIn(inHTTP), edition.String()))
}

// withChannelRows takes the table of a channel, and the default options of its kind.
func (e editionName) withChannelRows(t strict.Table, kind string, options rules.ComponentOptions) strict.Table {
	place := rowPlace(kind)
	if isChatWithoutThreads(t, kind, options) {
		place = inChat
	}
	return t.WithDefaults(e.defaultsIn(place, t), e.String())
}

func isChatWithoutThreads(t strict.Table, kind string, options rules.ComponentOptions) bool {
	if kind == "slack" { // a bot has threads, and a webhook has none
		return !t.HasKey("token_file") && !t.HasKey("token_env")
	}
	_, isFlat := options.(paging.FlatChat)
	return isFlat
}

// applyEdition comes after the plan's team and template. Their line outranks that of the config file.
func (l *planLoader) applyEdition() {
	var config strict.Table
	if d := l.daemonConfig; d != nil && d.source != nil {
		config = d.source.RootTable()
	}
	l.edition = cmp.Or(editionOf(l.rootTable), editionOf(config))
	values := l.edition.defaultsIn(inPlan, l.rootTable, config.Subtable("defaults"))
	l.keysOfEdition = slices.Sorted(maps.Keys(values))
	l.rootTable = l.rootTable.WithDefaults(values, l.edition.String())
}

// withRuleRows takes the table of a rule.
func (l *planLoader) withRuleRows(t strict.Table, kind, name string) strict.Table {
	values := l.edition.defaultsIn(rowPlace(kind), t)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		l.keysOfEdition = append(l.keysOfEdition, "rule."+name+"."+key)
	}
	return t.WithDefaults(values, l.edition.String())
}

// withRollbackRows takes the table of a rollback. Bakewatch has copies of ConfigMaps only in a cluster that it follows.
func (l *planLoader) withRollbackRows(t strict.Table) strict.Table {
	_, isTable := t.Values()["with"].(map[string]any)
	isMalformed := t.HasKey("with") && !isTable
	if isMalformed || !l.mayHavePods() || l.daemonConfig.Executors[t.StringOrEmpty("use")].Kind.Name != string(inClusterRollback) {
		return t
	}
	with := t.Subtable("with")
	values := l.edition.defaultsIn(inClusterRollback, with)
	if len(values) == 0 {
		return t
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		l.keysOfEdition = append(l.keysOfEdition, "rollback.with."+key)
	}
	return t.WithSubtable("with", with.WithDefaults(values, l.edition.String()))
}
