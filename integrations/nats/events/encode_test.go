package events_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

func newDeploymentGenerator() *rapid.Generator[rules.Deployment] {
	anyName := rapid.StringMatching(`[A-Za-z0-9][A-Za-z0-9._/@:+-]{0,127}`).Filter(rules.IsValidName)
	maybe := rapid.OneOf(rapid.Just(""), anyName)
	line := rapid.StringMatching(`[a-zé"<\\]{0,20}`)
	return rapid.Custom(func(t *rapid.T) rules.Deployment {
		d := rules.Deployment{
			EventID: anyName.Draw(t, "id"), Service: anyName.Draw(t, "service"), Environment: anyName.Draw(t, "environment"),
			Version: anyName.Draw(t, "version"), Step: rapid.SampledFrom(rules.AllDeploymentSteps()).Draw(t, "step"),
			Strategy: rapid.SampledFrom(rules.AllDeploymentStrategies()).Draw(t, "strategy"), StageName: anyName.Draw(t, "stage"),
			FeatureFlag: anyName.Draw(t, "flag"), Slot: maybe.Draw(t, "slot"), Cohort: maybe.Draw(t, "cohort"), PreviousVersion: maybe.Draw(t, "previous"),
			OccurredAt: testNow.Add(-time.Duration(rapid.IntRange(0, int(events.MaxEventAge)).Draw(t, "age"))), DeployedBy: line.Draw(t, "by"),
			Release: line.Draw(t, "release"), ShouldWatchAgain: rapid.Bool().Draw(t, "retry"), Notes: line.Draw(t, "notes"), EventSource: "bakewatch/eu",
		}
		if rapid.Bool().Draw(t, "with more") {
			reversible := rapid.Bool().Draw(t, "reversible")
			d.IsReversible = &reversible
			d.Authors = []string{anyName.Draw(t, "author")}
			d.Labels = map[string]string{anyName.Draw(t, "label"): line.Draw(t, "value")}
			d.Links = map[string]string{"pipeline": "https://ci.example.com/" + rapid.StringMatching(`[a-z0-9]*`).Draw(t, "link")}
			d.UnknownFieldsByName = map[string]json.RawMessage{"ticket": json.RawMessage(`{"key":"SHOP-7","weight":1.50}`)}
		}
		return d
	})
}

func TestParseReadsWhatEncodeWrites(t *testing.T) {
	schema := compileDeploymentEventSchema(t)
	rapid.Check(t, func(rt *rapid.T) {
		want := newDeploymentGenerator().Draw(rt, "deployment")
		subject, data, err := events.Encode(want)
		if err != nil {
			rt.Fatal(err)
		}
		if strings.Count(subject, ".") != 2 || strings.ContainsAny(subject, " *>") {
			rt.Fatalf("subject %q", subject)
		}
		got, err := parse(events.Message{Subject: subject, Data: data}, testNow)
		if err != nil {
			rt.Fatal(err)
		}
		assertSameDeployment(t, got, want)
		if err := validateAgainstSchema(t, schema, data); err != nil {
			rt.Fatal(err)
		}
	})
}

func TestEncodeRefusesInvalidDeployment(t *testing.T) {
	good := rules.Deployment{EventID: "1", Service: "checkout", Environment: "production", Version: "2.4.0"}
	if _, _, err := events.Encode(good); err != nil {
		t.Fatal(err)
	}
	tests := map[string]struct {
		spoil func(*rules.Deployment)
		field string
	}{
		"no id":                           {func(d *rules.Deployment) { d.EventID = "" }, "id"},
		"no environment":                  {func(d *rules.Deployment) { d.Environment = "" }, "environment"},
		"no service":                      {func(d *rules.Deployment) { d.Service = "" }, "service"},
		"no version":                      {func(d *rules.Deployment) { d.Version = "" }, "version"},
		"a space in the version":          {func(d *rules.Deployment) { d.Version = "2 4" }, "version"},
		"a wildcard in the service":       {func(d *rules.Deployment) { d.Service = "*" }, "service"},
		"an unknown step":                 {func(d *rules.Deployment) { d.Step = "done" }, "step"},
		"a feature toggle without a flag": {func(d *rules.Deployment) { d.Strategy = rules.StrategyFeatureToggle }, "flag"},
		"an FTP link":                     {func(d *rules.Deployment) { d.Links = map[string]string{"x": "ftp://x"} }, "links.x"},
		"an unknown field with a known name": {func(d *rules.Deployment) {
			d.UnknownFieldsByName = map[string]json.RawMessage{"version": json.RawMessage(`"3"`)}
		}, "version"},
		"an unknown field with invalid JSON": {func(d *rules.Deployment) {
			d.UnknownFieldsByName = map[string]json.RawMessage{"x": json.RawMessage(`{`)}
		}, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			d := good
			test.spoil(&d)
			_, _, err := events.Encode(d)
			var reason *events.InvalidEventError
			if err == nil || (test.field != "" && (!errors.As(err, &reason) || reason.Field != test.field)) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestSubjectEscapesNames(t *testing.T) {
	subject, data, err := events.Encode(rules.Deployment{EventID: "1", Service: "team/shop.v1", Environment: "eu.prod", Version: "2"})
	if err != nil || subject != "deployments.eu%2Eprod.team%2Fshop%2Ev1" {
		t.Fatalf("got %q, %v", subject, err)
	}
	d := mustParse(t, events.Message{Subject: subject, Data: data})
	if d.Service != "team/shop.v1" || d.Environment != "eu.prod" {
		t.Errorf("got %s", d.LaneID())
	}
}
