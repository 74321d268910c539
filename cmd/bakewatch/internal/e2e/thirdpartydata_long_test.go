//go:build long

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/template"

	"github.com/BurntSushi/toml"
)

// thirdPartyDir has a README that explains the keys of these types.
const thirdPartyDir = "testdata/thirdparty"

type thirdPartyProgram struct {
	Service                     string
	Needs                       []string
	NPM                         string
	Database, Proxied           bool
	Version, Run, Prepare, Fill string
	Sidecars                    []string
	Metrics                     string
	Files, Settings             map[string]string
	Requests                    []userRequest
	Probes                      []blackboxProbe
	Healthy                     settingsChange
	Mistakes                    map[string]settingsChange
}

// modulesFolder is where make test-tools installs the program, if it comes from npm.
func (p thirdPartyProgram) modulesFolder(t *testing.T) string {
	t.Helper()
	folder, err := filepath.Abs(filepath.Join(repositoryRoot, "tools", p.NPM, "node_modules"))
	if err != nil {
		t.Fatal(err)
	}
	return folder
}

func (p thirdPartyProgram) skipUnlessInstalled(t *testing.T) {
	t.Helper()
	skipWithoutPrograms(t, p.Needs...)
	if p.NPM != "" {
		_, err := os.Stat(filepath.Join(p.modulesFolder(t), ".package-lock.json"))
		skipIfMissing(t, err)
	}
	if p.Database {
		_, err := findPostgreSQL()
		skipIfMissing(t, err)
	}
}

type blackboxProbe struct{ Target, Module string }

type settingsChange struct {
	Story    string
	Settings map[string]string
	Want     expectation
	// Reached is the least that must become of a mistake which Bakewatch is known to miss.
	Reached expectation
}

// expectation is what must become of a release.
type expectation string

const (
	wantBack    expectation = "back"
	wantPage    expectation = "page"    // or back
	wantQuiet   expectation = "quiet"   // neither
	wantToStay  expectation = "stay"    // it may page
	wantNothing expectation = "nothing" // it may pass
)

type outageFault string

const (
	proberStops          outageFault = "prober stops"
	proberReachesNothing outageFault = "prober reaches nothing"
	proxyStops           outageFault = "proxy stops"
	proxyReachesNothing  outageFault = "proxy reaches nothing"
	databaseStops        outageFault = "database stops"
)

func (f outageFault) needsProxy() bool { return f == proxyStops || f == proxyReachesNothing }

// thirdPartyTrial is what happens at one site.
type thirdPartyTrial struct {
	Released, Unreleased []string // programs
	Fault                outageFault
	mistake              string // empty: the releases are healthy
}

func (trial thirdPartyTrial) changeOf(p thirdPartyProgram) settingsChange {
	switch {
	case trial.mistake != "":
		return p.Mistakes[trial.mistake]
	case trial.Fault != "":
		return settingsChange{Settings: p.Healthy.Settings, Want: wantToStay}
	}
	return settingsChange{Settings: p.Healthy.Settings, Want: wantQuiet}
}

// loadThirdPartyPrograms skips the test if one isn't installed.
func loadThirdPartyPrograms(t *testing.T) map[string]thirdPartyProgram {
	t.Helper()
	skipWithoutPrograms(t, "prometheus", proberProgram, "haproxy", "curl")
	files, err := filepath.Glob(thirdPartyDir + "/programs/*.toml")
	if len(files) == 0 {
		t.Fatalf("there are no programs: %v", err)
	}
	programs := map[string]thirdPartyProgram{}
	for _, file := range files {
		p := decodeTestTOML[thirdPartyProgram](t, file)
		p.skipUnlessInstalled(t)
		programs[strings.TrimSuffix(filepath.Base(file), ".toml")] = p
	}
	return programs
}

func listThirdPartyTrials(t *testing.T, programs map[string]thirdPartyProgram) map[string]thirdPartyTrial {
	t.Helper()
	trials := decodeTestTOML[map[string]thirdPartyTrial](t, thirdPartyDir+"/outages.toml")
	for name, p := range programs {
		trials[name+"-healthy"] = thirdPartyTrial{Released: []string{name}}
		for mistake := range p.Mistakes {
			trials[name+"-"+mistake] = thirdPartyTrial{Released: []string{name}, mistake: mistake}
		}
	}
	return trials
}

func decodeTestTOML[T any](t *testing.T, file string) (value T) {
	t.Helper()
	meta, err := toml.DecodeFile(file, &value)
	if err != nil || len(meta.Undecoded()) > 0 {
		t.Fatalf("%s: error %v, unknown keys %v", file, err, meta.Undecoded())
	}
	return value
}

func fillTestTemplate[Data any](t *testing.T, text string, data Data) string {
	t.Helper()
	var filled strings.Builder
	err := template.Must(template.New("").Option("missingkey=error").Parse(text)).Execute(&filled, data)
	if err != nil {
		t.Fatal(err)
	}
	return filled.String()
}
