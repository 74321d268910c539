package settings

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/configs"
)

// table is a table of the daemon's file, as it is written.
type table = map[string]any

// key leads to a value or a table in the daemon's file.
type key []string

func (k key) String() string { return strings.Join(k, ".") }

func keyOf(s clients.Section) key { return key{string(s.Kind), s.Name} }

// reloadedKeys apply at a reload, with all below them. Every other key keeps the value that it had at the start, and
// is named as needing a restart. Only those may be read from Current.AtStart.
var reloadedKeys = strings.Fields(`
	plans shadow waive_extra_vote environments bots arm_groups defaults notify trust budget group person schedule calendar
	policy assign reserve events channel executor preset template team workloads logs prometheus.*.settle`)

func (k key) isReloaded() bool {
	return slices.ContainsFunc(reloadedKeys, func(pattern string) bool {
		return slices.EqualFunc(strings.Split(pattern, "."), k, func(want, part string) bool { return want == "*" || want == part })
	})
}

// listRestartKeys returns the keys below a table that differ, and that no reload applies.
func listRestartKeys(parent key, running, written table) (keys []key) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(running)), maps.Keys(written))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		k := append(slices.Clip(parent), name)
		before, wasTable := running[name].(table)
		now, isTable := written[name].(table)
		// An omitted [http] is an empty one, but an omitted [prometheus.NAME] or [http.oidc] doesn't exist.
		isTopLevelTable := len(parent) == 0 && (wasTable || isTable)
		switch {
		case k.isReloaded():
		case wasTable && isTable, isTopLevelTable:
			keys = append(keys, listRestartKeys(k, before, now)...)
		case !reflect.DeepEqual(running[name], written[name]):
			keys = append(keys, k)
		}
	}
	return keys
}

// meansTheSame reports whether the key's section means the same in both files, as when a default is written out.
func (k key) meansTheSame(a, b *configs.DaemonConfig) bool {
	switch k[0] {
	case "cluster":
		return a.ClusterName == b.ClusterName
	case "nats":
		return a.NATS == b.NATS
	case "http":
		return reflect.DeepEqual(a.HTTP, b.HTTP) && reflect.DeepEqual(a.OIDCOptions, b.OIDCOptions)
	case "prometheus":
		return reflect.DeepEqual(a.PrometheusServers, b.PrometheusServers)
	}
	return false
}

// lookUp returns nil if the table doesn't have the key.
func (k key) lookUp(t table) any {
	var value any = t
	for _, name := range k {
		parent, _ := value.(table)
		value = parent[name]
	}
	return value
}

// replace returns a copy of the table with another value at the key. A nil value removes it.
func (k key) replace(t table, value any) table {
	name, rest := k[0], k[1:]
	if len(rest) > 0 {
		below, _ := t[name].(table)
		value = rest.replace(below, value)
	}
	changed := table{}
	maps.Copy(changed, t)
	changed[name] = value
	if value == nil {
		delete(changed, name)
	}
	return changed
}
