package protection

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	logchannel "github.com/bakewatch/bakewatch/integrations/log"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
)

var catalog = configs.ComponentCatalog{
	RuleKinds: kinds.AllRuleKinds(), BuildRules: kinds.NewRuleCache().BuildRules, ExecutorKinds: []rules.ComponentKind{exec.NewExecutorKind()},
	ChannelKinds: []rules.ComponentKind{logchannel.NewChannelKind()}, NewCommonChannelOptions: func() rules.ComponentOptions { return &actions.CommonChannelOptions{} },
}

const (
	executorLine        = `executor.deployer = { use = "exec", command = ["./rollback.sh"], live = ["bin/live"], dir = "." }`
	executorWithoutLive = `executor.deployer = { use = "exec", command = ["./rollback.sh"] }`
	groupLine           = `group.oncall.people = ["ana", "ben"]`
)

// table is lines of TOML.
type table []string

func (t *table) set(line string) {
	key, _, _ := strings.Cut(line, "=")
	*t = append(slices.DeleteFunc(*t, func(old string) bool { return strings.HasPrefix(old, key+"=") }), line)
}

// layer is a plan or a template. Its top has the key "".
type layer map[string][]table

func (l layer) render(prefix string) string {
	lines := slices.Concat(l[""]...)
	for _, key := range []string{"rule", "rollback", "authority"} {
		for _, t := range l[key] {
			lines = append(append(lines, "[["+prefix+key+"]]"), t...)
		}
	}
	return strings.Join(lines, "\n")
}

type world struct {
	daemon           table
	plan, template   layer
	disarmed, target string
}

func (w world) load(t *testing.T, folder string) facts {
	t.Helper()
	for name, text := range map[string]string{
		"bakewatch.toml": "plans = ['shop.toml']\nprometheus.main.url = 'http://127.0.0.1:9'\n" + strings.Join(w.daemon, "\n") + "\n[template.base]\n" + w.template.render("template.base."),
		"shop.toml":      "service = 'shop'\nowner = 'team'\nextends = 'base'\npreset = 'prometheus-http'\n" + w.plan.render(""),
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), catalog)
	if d == nil {
		t.Fatal(w, problems)
	}
	plans, problems := configs.LoadConfiguredPlans(d, catalog)
	if len(plans) != 1 {
		t.Fatal(w, problems)
	}
	return facts{RulingInput: authority.RulingInput{
		Plan: plans[0], Deployment: newRelease(plans[0], ListLanes(plans[0], d)[0]), Now: time.Unix(1e9, 0),
		RollbackTarget: authority.RollbackTarget{Version: w.target}, RollbacksDisarmedReason: w.disarmed,
	}, Daemon: d, Switches: d.ReadPlanSwitches(plans[0])}
}

// follow does what the words say, as a reader would.
func (w *world) follow(p watcher.Protection) {
	says := func(words string) bool { return strings.Contains(p.NextStep, words) }
	l, key := w.plan, regexp.MustCompile(`\b(rule|rollback|authority)\b`).FindString(p.NextStep)
	if says("template.base") {
		l = w.template
	}
	number, _ := strconv.Atoi(regexp.MustCompile(`\d+`).FindString(p.NextStep))
	switch i := max(number-1, 0); {
	case p.Line == "bakewatch arm":
		w.disarmed = ""
	case strings.HasPrefix(p.Line, "bakewatch announce"), strings.HasPrefix(p.Line, "live ="):
		w.target = "1"
	case says("top of the config file"):
		w.daemon.set(p.Line)
	case says("[group.oncall]"):
		w.daemon.set("group.oncall." + p.Line)
	case says("Add a"):
		l[key] = append(l[key], table{p.Line})
	case says("before no."):
		l[key] = slices.Insert(l[key], i, table{p.Line})
	default:
		l[key][i].set(p.Line)
	}
}

// drawWorld also returns the most that its policy allows.
func drawWorld(random *rand.Rand) (world, rules.Power) {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	modes := []string{"", "", `mode = "shadow"`, `mode = "notify"`, `mode = "enforce"`}
	most := min(rules.Power(1+random.IntN(8)), rules.PowerAuto)
	if most == rules.PowerVeto {
		most = rules.PowerAsk
	}
	w := world{disarmed: pick("", "moving"), target: pick("", "1"), daemon: table{
		pick("", executorLine, executorLine), pick("", groupLine), pick("", "", "shadow = true"), fmt.Sprintf("policy = [{ most = %q }]", most),
	}}
	draw := func() layer {
		l := layer{"": {{pick(modes...)}}}
		if random.IntN(2) == 0 {
			l["rule"] = []table{{`kind = "error-rate"`, pick(modes...), pick("", "", `severity = "warning"`, `severity = "info"`)}}
		}
		if w.daemon[0] != "" && random.IntN(2) == 0 {
			l["rollback"] = []table{{`use = "deployer"`, pick("", "reversible = true"), pick("", `strategies = ["canary"]`)}}
		}
		for range random.IntN(3) {
			decide := pick("notify", "auto")
			if w.daemon[1] != "" {
				decide = pick(decide, "ask")
			}
			l["authority"] = append(l["authority"], table{fmt.Sprintf("decide = %q", decide), pick("", "", `environments = ["staging"]`, `severity = ["critical"]`, `severity = ["warning"]`)})
		}
		return l
	}
	w.plan, w.template = draw(), draw()
	return w, most
}

func TestTheLinesLeadAsFarAsPoliciesAllow(t *testing.T) {
	folder := t.TempDir()
	for seed := range uint64(25) {
		w, most := drawWorld(rand.New(rand.NewPCG(seed, 1)))
		for steps := 0; ; steps++ {
			f := w.load(t, folder)
			p := f.describe()
			if steps > 15 || p.Line == "" && p.Power != most {
				t.Fatalf("seed %d, step %d: want %s, but got %+v\n%q", seed, steps, most, p, w)
			}
			if p.Line == "" {
				break
			}
			w.follow(p)
		}
	}
}

func newProtectedWorld() world {
	return world{daemon: table{executorLine, groupLine}, target: "1", plan: layer{
		"": {{`mode = "enforce"`}}, "rollback": {{`use = "deployer"`, "reversible = true"}}, "authority": {{`decide = "auto"`}, {`decide = "ask"`}},
	}}
}

func TestWhatHoldsARollbackBackIsNamed(t *testing.T) {
	derive := func(f *facts) { f.Plan.Service, f.Plan.File = "shop.a", "workloads/c/a/shop" }
	for want, change := range map[string]func(*facts){
		`^would be rolled back\|\|\|$`:                        func(*facts) {},
		`^would only be reported.*can't be rolled back.\|\|$`: func(f *facts) { f.Plan.Rollbacks[0].IsDeploymentReversible = new(false) },
		`^would stay live, and drain would run.*\|\|$`: func(f *facts) {
			f.Plan.Rollbacks[0].IsDeploymentReversible, f.Plan.Rollbacks[0].ExecutorNameIfRollbackImpossible = new(false), "drain"
		},
		`Only jobs. So none passes`:                                  func(f *facts) { f.unconfirmedJobs = "Only jobs." },
		`if people agree\|Spent.\|\|$`:                               func(f *facts) { f.BudgetSpentReason = "Spent." },
		`^would only be recorded\|For slow requests.* may roll back`: func(f *facts) { f.Plan.Rules[0].EnforcementMode = rules.ModeShadow },
		`if people agree\|No channel confirms`:                       func(f *facts) { f.Plan.Authorities[0].Power, f.Switches.LacksConfirmingChannel = rules.PowerVeto, true },
		`once you merge.*write = "merge"$`: func(f *facts) {
			tool := f.Daemon.Executors["deployer"]
			tool.Kind.Name = "git"
			f.Daemon.Executors["deployer"] = tool
		},
		`template.base.rollback.*use = "deployer"$`: func(f *facts) { derive(f); f.Plan.Rollbacks = nil },
		`template = "standard"$`:                    func(f *facts) { derive(f); f.Plan.Rollbacks, f.Plan.TemplateName = nil, "" },
		`annotate the workload`: func(f *facts) {
			derive(f)
			f.Plan.Rollbacks[0].IsDeploymentReversible, f.Switches.IsTemplateReversible = nil, true
		},
	} {
		f := newProtectedWorld().load(t, t.TempDir())
		f.Plan.Rules, f.Plan.Rollbacks, f.Plan.Authorities = slices.Clone(f.Plan.Rules), slices.Clone(f.Plan.Rollbacks), slices.Clone(f.Plan.Authorities) // loaded plans share them
		change(&f)
		p := f.describe()
		if got := strings.Join([]string{p.Outcome, p.Reason, p.NextStep, p.Line}, "|"); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestProposedExecutorFindsItsProgramBesideTheFile(t *testing.T) {
	folder := t.TempDir()
	t.Chdir(filepath.Dir(folder))
	o := newProtectedWorld().load(t, filepath.Base(folder)).Daemon.Executors["deployer"].Options.(*exec.Options)
	if o.RollbackCommand[0] != folder+"/rollback.sh" || o.LiveVersionCommand[0] != folder+"/bin/live" || o.WorkingDir != folder {
		t.Errorf("got %+v", o)
	}
}
