package configs_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/rules"
)

func TestPlansAreRegularFilesInsideTheirFolders(t *testing.T) {
	const outside, secret = "outside the folders of the plans", "hunter2"
	plan := planTOMLWithBakeDuration("10m")
	withLoadTest := planHeaderTOML + versionSelectSectionTOML + errorRateRuleTOML + "compare_to = ['load-test']\nload_test = '../secrets/x.toml'\n" + notifySectionTOML
	type byPath = map[string]string
	for name, c := range map[string]struct {
		files, links    byPath
		pipe, wantError string
	}{
		"pipe":              {pipe: "plans/x.toml", wantError: "not a regular file"},
		"link to a pipe":    {pipe: "plans/x", links: byPath{"plans/x.toml": "x"}, wantError: "not a regular file"},
		"link to a device":  {links: byPath{"plans/x.toml": "/dev/zero"}, wantError: outside},
		"link to a secret":  {links: byPath{"plans/x.toml": "y", "plans/y": "../secrets/x.toml"}, wantError: outside},
		"link to a folder":  {links: byPath{"plans/x": "../secrets"}, wantError: outside},
		"similar folder":    {files: byPath{"plans2/x": secret}, links: byPath{"plans/x.toml": "../plans2/x"}, wantError: outside},
		"load test outside": {files: byPath{"plans/x.toml": withLoadTest}, wantError: "move it beside the plan"},
		"links in circles":  {links: byPath{"plans/x": ".", "plans/y": "."}},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			writeFiles(t, folder, byPath{"plans/a.toml": plan, "secrets/x.toml": secret + " = 1"})
			writeFiles(t, folder, c.files)
			if c.pipe != "" {
				if err := syscall.Mkfifo(filepath.Join(folder, c.pipe), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			plans, problems := createLinksAndLoadPlans(t, folder, c.links)
			if text := problems.String(); len(plans) != 1 || problems.HasErrors() != (c.wantError != "") || !strings.Contains(text, c.wantError) || strings.Contains(text, secret) {
				t.Errorf("got %d plans and %q, want the good plan and %q", len(plans), text, c.wantError)
			}
		})
	}
}

func TestPlansInMountedConfigMapsLoad(t *testing.T) {
	for file, links := range map[string]map[string]string{
		"plans/..1/a.toml":      {"plans/..data": "..1", "plans/a.toml": "..data/a.toml"},
		"plans/..1/team/a.toml": {"plans/..data": "..1", "plans/team": "..data/team"},
		"..1/plans/a.toml":      {"..data": "..1", "plans": "..data/plans"},
	} {
		folder := t.TempDir()
		writeFiles(t, folder, map[string]string{file: planTOMLWithBakeDuration("10m")})
		if plans, problems := createLinksAndLoadPlans(t, folder, links); len(plans) != 1 || problems.HasErrors() {
			t.Errorf("%s: %d plans: %v", file, len(plans), problems)
		}
	}
}

func createLinksAndLoadPlans(t *testing.T, folder string, targetsByLink map[string]string) ([]rules.Plan, configs.Problems) {
	t.Helper()
	for link, target := range targetsByLink {
		if err := os.Symlink(target, filepath.Join(folder, link)); err != nil {
			t.Fatal(err)
		}
	}
	writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML})
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
	if d == nil {
		t.Fatal(problems)
	}
	return configs.LoadConfiguredPlans(d, newCatalogWithFakeIntegrations())
}
