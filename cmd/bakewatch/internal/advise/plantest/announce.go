package plantest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/rules"
)

func parseAnnounceCommand(_ *scriptParser, args []string) (stepFunc, error) {
	described, err := parseDeployment(args)
	return func(r *testRun) error {
		d, err := r.completeDeployment(described)
		if err != nil {
			return err
		}
		r.announcementCount++
		d.EventID = fmt.Sprint("event-", r.announcementCount)
		if w := r.simulation.Lane(d.LaneID()).OpenWatch; w != nil && w.Deployment.Version == d.Version && !d.ShouldWatchAgain {
			d.EventID = w.Deployment.EventID // the steps of one deployment
		}
		d.EventID = cmp.Or(r.findQueuedID(d), d.EventID)
		r.currentLane, r.messages = d.LaneID(), nil
		err = r.simulation.Announce(r.ctx, d)
		if w := r.currentWatch(); w != nil && w.version != d.Version && d.Step != rules.DeploymentRolledBackToVersion && r.findQueuedID(d) == "" {
			r.currentLane = rules.LaneID{} // or expectations would be about the watch of an earlier version
		}
		return err
	}, err
}

// findQueuedID returns that of an event about the version that waits for its instances, or "".
func (r *testRun) findQueuedID(d rules.Deployment) string {
	queued := r.simulation.Lane(d.LaneID()).Ledger.Queue.Events
	if i := slices.IndexFunc(queued, func(e rules.Deployment) bool { return e.Version == d.Version }); i >= 0 {
		return queued[i].EventID
	}
	return ""
}

func parsePassedCommand(_ *scriptParser, args []string) (stepFunc, error) {
	described, err := parseDeployment(args)
	return func(r *testRun) error {
		d, err := r.completeDeployment(described)
		if err != nil {
			return err
		}
		if r.watchesByLane[d.LaneID()] != nil {
			return fmt.Errorf("%s has had a deployment already; move this line above it", d.LaneID())
		}
		r.simulation.AssumePassed(d.LaneID(), d.Version)
		return nil
	}, err
}

// parseDeployment reads a version, followed by KEY=VALUE words that are named like the flags of bakewatch announce.
func parseDeployment(args []string) (d rules.Deployment, err error) {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.Contains(args[0], "=") && args[0][0] != '"' {
		return d, errWrongArguments
	}
	if d.Version, err = unquoteWord(args[0]); err != nil {
		return d, err
	}
	d.Step, d.Strategy = rules.DeploymentFinished, rules.StrategyRolling
	for _, word := range args[1:] {
		key, value, _ := strings.Cut(word, "=")
		if value == "" {
			return d, errWrongArguments
		}
		if value, err = unquoteWord(value); err != nil {
			return d, err
		}
		if err := setDeploymentField(&d, key, value); err != nil {
			return d, err
		}
	}
	complete := d
	complete.EventID, complete.Service, complete.Environment = "event", cmp.Or(d.Service, "service"), cmp.Or(d.Environment, defaultEnvironment)
	_, _, err = events.Encode(complete) // refuses what the daemon would refuse
	return d, err
}

func setDeploymentField(d *rules.Deployment, key, value string) error {
	textFields := map[string]*string{
		"service": &d.Service, "environment": &d.Environment, "step": (*string)(&d.Step), "strategy": (*string)(&d.Strategy), "stage": &d.StageName,
		"slot": &d.Slot, "flag": &d.FeatureFlag, "cohort": &d.Cohort, "previous": &d.PreviousVersion, "by": &d.DeployedBy, "release": &d.Release, "commit": &d.Commit,
	}
	label, isLabel := strings.CutPrefix(key, "label.")
	switch {
	case key == "failed", key == "step" && value == "failed":
		d.Step, d.FailureStatus = rules.DeploymentCancelled, value
	case textFields[key] != nil:
		*textFields[key] = value
	case key == "change":
		d.Changes = append(d.Changes, value)
	case key == "author":
		d.Authors = append(d.Authors, value)
	case key == "reversible":
		d.IsReversible = new(value == "true")
		return checkWordIsOneOf(value, []bool{true, false})
	case key == "retry":
		d.ShouldWatchAgain = value == "true"
		return checkWordIsOneOf(value, []bool{true, false})
	case isLabel && d.Labels == nil:
		d.Labels = map[string]string{label: value}
	case isLabel:
		d.Labels[label] = value
	default:
		return checkWordIsOneOf(key, append(slices.Sorted(maps.Keys(textFields)), "author", "failed", "reversible", "retry", "label.NAME"))
	}
	return nil
}

const defaultEnvironment = "production"

// completeDeployment takes the service and the environment from the plans, unless the script names them.
func (r *testRun) completeDeployment(d rules.Deployment) (rules.Deployment, error) {
	d.Service = cmp.Or(d.Service, r.plans[0].Service)
	for _, p := range r.plans {
		if environment := cmp.Or(d.Environment, chooseEnvironment(p)); p.Service == d.Service && p.CoversEnvironment(environment) {
			d.Environment = environment
			return d, nil
		}
	}
	return d, fmt.Errorf("no plan of this file is for %s in %s; correct the names, or add a line such as: plan other.toml", d.Service, cmp.Or(d.Environment, "any environment"))
}

func chooseEnvironment(p rules.Plan) string {
	if p.CoversEnvironment(defaultEnvironment) {
		return defaultEnvironment
	}
	return p.CoveredEnvironments[0]
}
