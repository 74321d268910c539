package settings

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"sync"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clients"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/internal/phrase"
	"github.com/bakewatch/bakewatch/rules"
)

// revision is the daemon's file as far as it is in force. Plans are loaded against it, and never against what is only
// written, so none is in force without its executors, channels and Prometheus server.
type revision struct {
	file      *configs.DaemonConfig
	clients   clients.Set
	unapplied []Unapplied
	withheld  []key // they have their previous value, or none if they are new

	tried  *configs.DaemonConfig
	failed []clients.Section // of tried
}

func newRevision(written *configs.DaemonConfig, built clients.Set) revision {
	return revision{file: written, clients: built, tried: written, failed: built.ListFailed()}
}

func (r *revision) report(name, consequence, cause string) {
	r.unapplied = append(r.unapplied, Unapplied{Name: name, Reason: ReasonError, Consequence: consequence, Cause: cause})
}

func (r *revision) askForRestart(name string) {
	r.unapplied = append(r.unapplied, Unapplied{Name: name, Reason: ReasonRestart, Consequence: "restart the daemon to apply the change"})
}

// reviser decides how much of a changed daemon's file a running daemon can apply.
type reviser struct {
	catalog          configs.ComponentCatalog
	builder          clients.Builder
	atStart, running revision
	plans            []rules.Plan // in force
}

// revise applies all sections that work. If those make no sense without the others, the previous file stays.
func (v reviser) revise(written *configs.DaemonConfig) revision {
	next := v.build(written)
	for _, k := range listRestartKeys(nil, v.running.file.Values(), written.Values()) {
		if k.meansTheSame(v.running.file, written) {
			continue
		}
		next.withheld = append(next.withheld, k)
		next.askForRestart(k.String())
	}
	if len(next.withheld) == 0 {
		return next
	}
	file, err := v.withhold(next)
	if err != nil {
		kept := v.keepPrevious(err.Error())
		next.file, next.clients, next.unapplied = kept.file, kept.clients, append(next.unapplied, kept.unapplied...)
		return next
	}
	next.file = file
	return next
}

// keepPrevious still reads the secrets again, so that a mistake in the file doesn't keep a replaced token valid.
func (v reviser) keepPrevious(cause string) revision {
	next := v.build(v.running.file)
	next.report(filepath.Base(next.file.FilePath), "the previous version of the whole file stays active", cause)
	return next
}

func (v reviser) build(file *configs.DaemonConfig) revision {
	next := newRevision(file, v.builder.Build(file))
	for section, c := range next.clients {
		if first, existed := v.atStart.clients[section]; existed && c.Err == nil && c.ReadAtStart != first.ReadAtStart {
			next.askForRestart(section.String())
		}
	}
	for _, source := range file.Events.Sources { // the stream is shared by all replicas, so it only changes at a start
		if source.Subject != "" && !slices.Contains(v.atStart.file.Events.Subjects(), source.Subject) {
			next.askForRestart("events." + source.Name + ".subject")
		}
	}
	for _, section := range next.failed {
		v.settleFailure(&next, section)
	}
	return next
}

// settleFailure decides what is in force instead of a section that has failed.
func (v reviser) settleFailure(next *revision, section clients.Section) {
	k, failed, cause := keyOf(section), next.clients[section], next.clients.DescribeFailure(next.file, section)
	previous, existed := v.running.clients[section]
	isUnchanged := reflect.DeepEqual(k.lookUp(next.file.Values()), k.lookUp(v.running.file.Values()))
	switch {
	case section.Kind == clients.HTTP, section.Kind == clients.Prometheus:
		next.report(k.String(), "the daemon wouldn't start with it", cause)
	case failed.Limitation != "" && (isUnchanged || section.Kind == clients.Events): // a source's previous secret may have been revoked
		next.report(k.String(), failed.Limitation, cause)
	case existed:
		next.clients[section], next.withheld = previous, append(next.withheld, k)
		next.report(k.String(), "its previous version stays active", cause)
	default:
		delete(next.clients, section)
		next.withheld = append(next.withheld, k)
		next.report(k.String(), "no plan can use it yet", cause)
	}
}

// withhold returns the written file with the running values of the withheld keys.
func (v reviser) withhold(next revision) (*configs.DaemonConfig, error) {
	values := next.file.Values()
	for _, k := range next.withheld {
		values = k.replace(values, k.lookUp(v.running.file.Values()))
	}
	file, problems := next.file.WithValues(values, v.catalog)
	if file == nil {
		return nil, next.explainMissing(problems.WithoutWarnings())
	}
	if plan, isStranded := v.findStrandedPlan(next, file); isStranded {
		return nil, fmt.Errorf("%s would have no active version: the last one needs what was removed, and the new one what is not applied yet", plan)
	}
	return file, nil
}

// findStrandedPlan returns the file of a plan that moves from a removed section to a withheld one.
func (v reviser) findStrandedPlan(next revision, partial *configs.DaemonConfig) (string, bool) {
	isRemoved := func(s clients.Section) bool { return keyOf(s).lookUp(partial.Values()) == nil }
	loadsWith := func(d *configs.DaemonConfig) func(file string) bool {
		load := sync.OnceValues(func() ([]rules.Plan, configs.Problems) { return configs.LoadConfiguredPlans(d, v.catalog) })
		return func(file string) bool {
			plans, _ := load()
			return slices.ContainsFunc(plans, func(p rules.Plan) bool { return p.File == file })
		}
	}
	loadsWithPart, loadsWithAll := loadsWith(partial), loadsWith(next.file)
	for _, plan := range v.plans {
		if slices.ContainsFunc(clients.ListUsedBy(plan), isRemoved) && !loadsWithPart(plan.File) && loadsWithAll(plan.File) {
			return plan.File, true
		}
	}
	return "", false
}

// explainMissing corrects the problems that call a section missing although it is written.
func (r *revision) explainMissing(problems configs.Problems) configs.Problems {
	for i, p := range problems {
		for _, k := range r.withheld {
			if phrase.CallsMissing(p.Message, fmt.Sprint(k)) {
				problems[i].Message, problems[i].Hint = fmt.Sprintf("it needs [%s], which is not applied yet", k), ""
			}
		}
	}
	return problems
}
