package month

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/rules"
)

// PlanFiles has the folder plans, with a plan for each service.
//
//go:embed plans
var PlanFiles embed.FS

//go:embed month.toml
var monthTOML string

// Month is month.toml, placed in time.
type Month struct {
	endsAt      time.Time
	usual       map[string]levels // by service
	deployments []deployment      // oldest first

	rollbacks map[rules.LaneID][]time.Time // when they ended; WriteJournal finds them
}

// levels are the values of metrics, by their names in month.toml.
type levels map[string]float64

// deployment is one line of month.toml, which explains the keys.
type deployment struct {
	Ago         rules.Duration       `toml:"ago"`
	Running     rules.Duration       `toml:"running"`
	What        string               `toml:"what"`
	In          string               `toml:"in"`
	By          string               `toml:"by"`
	Notes       string               `toml:"notes"`
	Late        rules.Duration       `toml:"late"`
	KnownIssues []string             `toml:"known_issues"`
	Step        rules.DeploymentStep `toml:"step"`
	Metrics     levels               `toml:"metrics"`
	Votes       []reaction           `toml:"votes"`
	FalseAlarm  *reaction            `toml:"false_alarm"`

	event rules.Deployment
}

// reaction is what a person says about a deployment.
type reaction struct {
	After  rules.Duration       `toml:"after"`
	By     string               `toml:"by"`
	Choice authority.VoteChoice `toml:"choice"`
	Reason string               `toml:"reason"`
}

// Load returns the month that ends now. Working hours are those of now's time zone.
func Load(now time.Time) (*Month, error) {
	var file struct {
		Deployments []deployment      `toml:"deployments"`
		Usual       map[string]levels `toml:"usual"`
	}
	if err := toml.NewDecoder(strings.NewReader(monthTOML)).DisallowUnknownFields().Decode(&file); err != nil {
		return nil, fmt.Errorf("month.toml: %w", err)
	}
	for i, d := range file.Deployments {
		file.Deployments[i].event = d.newEvent(now.Truncate(time.Minute))
	}
	return &Month{endsAt: now, usual: file.Usual, deployments: file.Deployments, rollbacks: map[rules.LaneID][]time.Time{}}, nil
}

func (d deployment) newEvent(now time.Time) rules.Deployment {
	at := now.Add(-time.Duration(d.Running))
	if d.Running == 0 {
		at = subtractWorkingTime(now, time.Duration(d.Ago))
	}
	service, version, _ := strings.Cut(d.What, " ")
	commit := sha256.Sum256([]byte(d.What))
	event := rules.Deployment{
		Service: service, Version: version, Environment: cmp.Or(d.In, "production"), Step: cmp.Or(d.Step, rules.DeploymentFinished),
		Strategy: rules.StrategyCanary, OccurredAt: at.UTC(), DeployedBy: d.By, Notes: d.Notes, Commit: fmt.Sprintf("%x", commit[:20]), KnownIssues: d.KnownIssues,
	}
	event.EventID = strings.Join(strings.Fields(d.What+" "+d.In+" "+string(d.Step)), "-")
	leadTime := time.Duration(10+commit[0]%20) * time.Minute // of a fix
	if strings.HasSuffix(version, ".0") && event.Step != rules.DeploymentRolledBackToVersion {
		leadTime = time.Duration(90+2*int(commit[0])) * time.Minute
		event.PlannedAt = event.OccurredAt.Add(time.Hour - time.Duration(d.Late)).Truncate(time.Hour)
	}
	event.CommittedAt = subtractWorkingTime(at, leadTime).UTC()
	return event
}

// subtractWorkingTime counts only 09:00 to 17:00 from Monday to Friday. The last 24 hours count as a weekday, so
// that something has ended lately on a Sunday too.
func subtractWorkingTime(now time.Time, left time.Duration) time.Time {
	at := now
	for left > 0 {
		step := min(left, time.Duration(cmp.Or(at.Minute(), 60))*time.Minute) // to the full hour
		isRecent := now.Sub(at) < 24*time.Hour
		at = at.Add(-step)
		isWeekday := at.Weekday() != time.Saturday && at.Weekday() != time.Sunday
		if (isWeekday || isRecent) && at.Hour() >= 9 && at.Hour() < 17 {
			left -= step
		}
	}
	return at
}
