package dashboard

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestNoPageShowsControlCharactersOfTheJournal(t *testing.T) {
	const unsafe = "\x1b\r\u009b\u202e\u2066\u2028"
	const text = "marker" + unsafe
	f := newFixture()
	l := f.addService("checkout")
	l.plan.Owner, l.plan.File, f.plans[0].Owner = text, text, text
	var d rules.Deployment
	for _, field := range reflect.ValueOf(&d).Elem().Fields() {
		for _, value := range []any{text, []string{text}, map[string]string{text: text}} {
			if field.Type() == reflect.TypeOf(value) {
				field.Set(reflect.ValueOf(value))
			}
		}
	}
	f.now = f.now.Add(time.Hour)
	d.Service, d.Environment, d.Version, d.Step, d.FeatureFlag, d.FailureStatus = "checkout", "production", "2.5.0", rules.DeploymentFinished, "", ""
	d.MovesTo, d.Revision, d.PreviousRevision = "", "", ""
	l.apply(watcher.LaneInput{DeploymentEvent: &watcher.DeploymentEventWithPlan{Plan: l.plan, Deployment: d}})
	l.breach()
	for _, path := range []string{"/", l.watchPath(), "/services", "/services/checkout", "/report", "/releases", "/releases.csv", fmt.Sprint("/releases/", l.OpenWatch.Seq)} {
		if page := f.fetchHTML(path, "ben"); strings.ContainsAny(page, unsafe) || path == l.watchPath() && !strings.Contains(page, "marker") {
			t.Errorf("%s has a control character, or lacks the text", path)
		}
	}
}
