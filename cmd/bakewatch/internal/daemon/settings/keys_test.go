package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules/kinds"
)

// schemaNode is a key in the JSON schema of the daemon's file, which another test keeps current.
type schemaNode struct {
	Properties           map[string]schemaNode
	AdditionalProperties json.RawMessage
	Deprecated           bool // the loader drops it
}

func (n schemaNode) listKeys(at key) (keys []key) {
	for name, below := range n.Properties {
		if !below.Deprecated {
			keys = append(keys, below.listKeys(append(slices.Clip(at), name))...)
		}
	}
	var named schemaNode
	if json.Unmarshal(n.AdditionalProperties, &named) == nil {
		keys = append(keys, named.listKeys(append(slices.Clip(at), "a.name"))...)
	}
	if len(keys) == 0 {
		return []key{at}
	}
	return keys
}

func TestEveryKeyIsAppliedOrNamedAndKept(t *testing.T) {
	t.Parallel()
	var schema schemaNode
	text, err := os.ReadFile("../../../../../configs/bakewatch.schema.json")
	if err := errors.Join(err, json.Unmarshal(text, &schema)); err != nil {
		t.Fatal(err)
	}
	keys := schema.listKeys(nil)
	if len(keys) < 100 {
		t.Fatalf("the schema has only %d keys", len(keys))
	}
	for _, k := range keys {
		needsRestart := slices.Contains([]string{"cluster", "nats", "http", "prometheus"}, k[0]) && k.String() != "prometheus.a.name.settle"
		for _, c := range []struct{ before, after any }{{"a", "b"}, {nil, "b"}, {"a", nil}} {
			running, written := k.replace(nil, c.before), k.replace(nil, c.after)
			named := listRestartKeys(nil, running, written)
			if needsRestart != (len(named) > 0) {
				t.Fatalf("%s from %v to %v: a restart is asked for %v; if the daemon follows this key, add it to reloadedKeys", k, c.before, c.after, named)
			}
			for _, n := range named {
				if kept := n.replace(written, n.lookUp(running)); !slices.Equal(n, k) || !reflect.DeepEqual(kept, running) {
					t.Errorf("%s: %s is named, and %v is in force", k, n, kept)
				}
			}
		}
	}
}

func TestOnlyKeysThatNeedARestartAreReadFromTheStart(t *testing.T) {
	t.Parallel()
	use := regexp.MustCompile(`(?:\.|DaemonConfig)AtStart\.([\w.]+)`)
	fixed := regexp.MustCompile(`^(ClusterName|PartitionName|NATS|RollbackDisarmFilePath|HTTP|OIDCOptions|PrometheusServers|FilePath|IsPublic|Events\.Subjects|Events\.SourceBySubject)\b`)
	err := filepath.WalkDir("..", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := os.ReadFile(name)
		for _, match := range use.FindAllStringSubmatch(string(source), -1) {
			if !fixed.MatchString(match[1]) {
				t.Errorf("%s reads %s, which a reload claims to apply: use Current.Load", name, match[0])
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestChangedScrapeFileNeedsARestart(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	load := func(scrapes string) *configs.DaemonConfig {
		err := os.WriteFile(filepath.Join(folder, "scrape.yml"), []byte(scrapes), 0o600)
		file, problems := configs.ParseDaemonConfig(filepath.Join(folder, "bakewatch.toml"), []byte("plans = ['*']\nprometheus.main = { embedded = true, scrape_file = 'scrape.yml' }"), configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds()})
		if err != nil || file == nil {
			t.Fatal(err, problems)
		}
		return file
	}
	const atStart = "scrape_configs: [{job_name: a}]"
	file := load(atStart)
	first := newRevision(file, clients.Builder{}.Build(file))
	for scrapes, want := range map[string]string{
		atStart:                           "[]",
		"scrape_configs: [{job_name: b}]": "[prometheus.main: restart the daemon to apply the change]",
		"typo":                            "[prometheus.main: the daemon wouldn't start with it]",
	} {
		if got := fmt.Sprint(reviser{atStart: first, running: first}.revise(load(scrapes)).unapplied); got != want {
			t.Errorf("%s: got %s, want %s", scrapes, got, want)
		}
	}
}
