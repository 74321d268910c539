// Package year writes the store of a company that has used Bakewatch for a year, for benchmarks and tests.
//
// A seed says what was deployed, how it behaved and what people did. The daemon's own loop, rules and state machine write
// the journal from that, with a simulated clock and the demo's simulated metrics.
//
// Start reading at Fleet.WriteJournal (journal.go).
package year

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Fleet says how large the company is.
type Fleet struct {
	Services, Deployments int
	Seed                  uint64
	EndsAt                time.Time
	// QuietFor is how long the journal goes on after EndsAt, without deployments. Without it, the last watches are
	// still open, in any phase: the weekday and hour of EndsAt change what the seed draws.
	QuietFor time.Duration
}

var (
	teams = []string{"pay", "shop", "core", "search", "data", "mobile", "growth", "infra"}
	jobs  = []string{"api", "ledger", "gateway", "worker", "cache", "auth", "export", "mailer", "catalog", "scheduler"}
)

// service is one of the fleet. Its number decides how it differs from the others.
type service int

func (s service) team() string { return teams[int(s)%len(teams)] }

func (s service) name() string {
	name := s.team() + "-" + jobs[int(s)/len(teams)%len(jobs)]
	if round := int(s) / len(teams) / len(jobs); round > 0 {
		name += fmt.Sprint("-", round+1)
	}
	return name
}

func (s service) isRetired() bool    { return s%20 == 7 }
func (s service) hasRoutes() bool    { return s%5 == 1 }
func (s service) hasLaterLook() bool { return s%10 == 3 }
func (s service) onlyNotifies() bool { return s%25 == 4 }
func (s service) alwaysAsks() bool   { return s%9 == 5 }

func (s service) usualLevels() map[string]float64 {
	levels := map[string]float64{"requests": float64(1200 + 300*(s%11)), "errors": 0.002, "slow": 0.015}
	if s.hasRoutes() {
		levels["routes"] = 3
	}
	return levels
}

// EmbeddedNATS is what the config file says in [nats].
const EmbeddedNATS = "store = \"nats\"\nlisten = \"127.0.0.1:0\""

// configText names a Prometheus that isn't there, because nothing about the past may depend on it.
const configText = `plans = ["plans/*.toml"]

[nats]
` + EmbeddedNATS + `

[prometheus.main]
url = "http://127.0.0.1:1"

[http]
listen        = "127.0.0.1:0"
believe_local = true

[executor.deployer]
use     = "exec"
command = ["/bin/true"]

[group.oncall]
people = ["ana", "ben"]

[defaults]
discover = false

[trust]
required = false
`

const planText = `service      = %q
owner        = %q
environments = ["production", "staging"]
objective    = "99.9%%"
mode         = %q
preset       = "prometheus-http"
later_looks  = %s
bake         = "10m"
bake_min     = "10m"
warm_up      = "1m"
interval     = "1m"

[select]
version = "version"

[[rule]]
name = "errors"
kind = "error-rate"
max  = "2%%"

[[rule]]
name     = "slow"
kind     = "latency"
severity = "warning"
quantile = 0.95
max      = "500ms"

[[rollback]]
use        = "deployer"
takes      = "40s"
reversible = true
%s
[[authority]]
decide  = "ask"
needs   = { oncall = 1 }
within  = "15m"
silence = "keep"

[notify]
page = ["log"]
chat = ["log"]
`

const automaticAuthority = `
[[authority]]
severity = ["critical"]
decide   = "auto"
`

func (s service) formatPlan() []byte {
	mode, looks, authority := "enforce", "[]", automaticAuthority
	if s.onlyNotifies() {
		mode = "notify"
	}
	if s.hasLaterLook() {
		looks = `["4h"]`
	}
	if s.alwaysAsks() {
		authority = ""
	}
	return fmt.Appendf(nil, planText, s.name(), s.team(), mode, looks, authority)
}

// ConfigFile is the name of the daemon's file in the fleet's folder.
const ConfigFile = "bakewatch.toml"

func (s service) planFile(dir string) string { return filepath.Join(dir, "plans", s.name()+".toml") }

func (f Fleet) writeFiles(dir string) error {
	errs := []error{os.MkdirAll(filepath.Join(dir, "plans"), 0o700), os.WriteFile(filepath.Join(dir, ConfigFile), []byte(configText), 0o600)}
	for s := range service(f.Services) {
		errs = append(errs, os.WriteFile(s.planFile(dir), s.formatPlan(), 0o600))
	}
	return errors.Join(errs...)
}

func (f Fleet) removeRetiredPlans(dir string) (err error) {
	for s := range service(f.Services) {
		if s.isRetired() {
			err = errors.Join(err, os.Remove(s.planFile(dir)))
		}
	}
	return err
}
