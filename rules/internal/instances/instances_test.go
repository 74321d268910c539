package instances_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/internal/judge/picture"
	"github.com/bakewatch/bakewatch/rules/internal/instances"
	"github.com/bakewatch/bakewatch/rules/internal/picturetest"
)

// twoInstances are replaced by the deployment. From an age on, both are in trouble.
func twoInstances(from time.Duration, trouble func(*picture.Instance, time.Duration), periods picture.Periods) picturetest.Scene {
	return picturetest.Scene{Periods: periods, Fleet: picture.FleetPast{LabelsTellVersion: true}, Amend: func(step *picture.Step, age time.Duration) {
		for _, host := range []string{"a", "b"} {
			i := picture.Instance{Name: host + ":1", Host: host, Version: picture.OtherVersion, CountsRequests: true}
			if age > 0 {
				i.Name, i.Version = host+":2", picture.ThisVersion
			}
			if age > from {
				trouble(&i, age)
			}
			step.Fleet.Instances = append(step.Fleet.Instances, i)
		}
	}}
}

// besideBadVersion keeps two instances of a bad version, and adds some that serve. No label tells them apart.
func besideBadVersion(trouble func(*picture.Instance, time.Duration), added ...string) picturetest.Scene {
	periods := picture.Periods{Bad: picturetest.Between(-time.Hour, 0), Incident: picture.Incident{Releases: 1}}
	return picturetest.Scene{Periods: periods, Amend: func(step *picture.Step, age time.Duration) {
		for _, name := range []string{"a", "b"} {
			i := picture.Instance{Name: name, CountsRequests: true}
			if age > -time.Hour {
				trouble(&i, age)
			}
			step.Fleet.Instances = append(step.Fleet.Instances, i)
		}
		if age <= 0 {
			return
		}
		for _, name := range added {
			step.Fleet.Instances = append(step.Fleet.Instances, picture.Instance{Name: name, CountsRequests: true})
		}
	}}
}

func TestInstancesMustStartAndKeepRunning(t *testing.T) {
	t.Parallel()
	down := func(i *picture.Instance, _ time.Duration) { i.IsDown = true }
	unscraped := func(i *picture.Instance, _ time.Duration) { i.IsDown, i.PodState = true, picture.PodReady }
	crashing := func(i *picture.Instance, age time.Duration) {
		if age%(2*time.Minute) == 0 {
			i.Process = picture.Process{IsReplaced: true, Restarts: []time.Time{picturetest.DeployedAt.Add(age)}}
		}
	}
	none, bad := picture.Periods{}, picture.Periods{Bad: picturetest.Between(-2*time.Hour, 0)}
	left := picture.Periods{Bad: picturetest.Between(-2*time.Hour, -100*time.Minute), Lingering: picturetest.Between(-100*time.Minute, 0)}
	afterErrors := besideBadVersion(crashing, "c", "d")
	afterErrors.Periods.Incident.Rule = "error-rate"
	picturetest.Run(t, &instances.Options{Targets: "up"}, map[string]picturetest.Case{
		"they run":                  {Scene: twoInstances(time.Hour, down, none), Want: picturetest.Passes, Says: "2 of 2"},
		"none is known":             {Want: picturetest.Waits},
		"they don't start":          {Scene: twoInstances(0, down, none), Want: picturetest.RollsBack, Says: "not started"},
		"only scrapes fail":         {Scene: twoInstances(0, unscraped, none), Want: picturetest.Asks},
		"they crash":                {Scene: twoInstances(0, crashing, none), Want: picturetest.RollsBack, Says: "crash loop", Plots: "Restarts"},
		"they always restarted":     {Scene: twoInstances(-picture.Day, crashing, none), Want: picturetest.Passes},
		"like a bad version":        {Scene: twoInstances(-2*time.Hour, crashing, bad), Want: picturetest.RollsBack},
		"a bad version stands by":   {Scene: besideBadVersion(crashing, "c", "d"), Want: picturetest.Waits, Says: "have taken their place"},
		"it stands by, and is down": {Scene: besideBadVersion(down, "c", "d"), Want: picturetest.Passes},
		"it had another fault":      {Scene: afterErrors, Want: picturetest.Asks},
		"too few take its place":    {Scene: besideBadVersion(crashing, "c"), Want: picturetest.Asks},
		"like one that stayed live": {Scene: twoInstances(-2*time.Hour, crashing, left), Want: picturetest.Tells, Says: "before the deployment"},
	})
}
