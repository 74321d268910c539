package events

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

const (
	maxAuthors     = 64
	maxLabels      = 32
	maxLinks       = 32
	maxKnownIssues = 16
)

// parseNativeEvent reads an event in Bakewatch's own format, configs/deployment.schema.json.
// The service and the environment must match names.
func parseNativeEvent(f fieldReader, names textConstraint) (rules.Deployment, error) {
	d := rules.Deployment{EventID: f.readText("id", eventIDConstraint), OccurredAt: f.readTime("at"), EventSource: f.readText("source", longLineConstraint)}
	d.Service = f.readText("service", names)
	d.Environment = f.readText("environment", names)
	d.Version = f.readText("version", versionConstraint)
	d.Step = cmp.Or(readEnum(f, "step", rules.AllDeploymentSteps()), rules.DeploymentFinished)
	if failure := f.readText("failure_status", shortLineConstraint); d.Step == rules.DeploymentCancelled {
		d.FailureStatus = failure
	}
	d.Strategy = readEnum(f, "strategy", rules.AllDeploymentStrategies())
	d.StageName = f.readText("stage", stageNameConstraint)
	d.Slot = f.readText("slot", nameConstraint)
	d.FeatureFlag = f.readText("flag", nameConstraint)
	d.Cohort = f.readText("cohort", nameConstraint)
	d.PreviousVersion = f.readText("previous", versionConstraint)
	d.DeployedBy = f.readPerson("by")
	d.Authors = f.readPeople("authors", maxAuthors)
	d.Release = f.readText("release", shortLineConstraint)
	d.IsReversible = f.readBool("reversible")
	if retry := f.readBool("retry"); retry != nil {
		d.ShouldWatchAgain = *retry
	}
	if isJob := f.readBool("only_a_job"); isJob != nil {
		d.IsJob = *isJob
	}
	d.Commit = f.readText("commit", shortLineConstraint)
	d.Artifact = f.readText("artifact", longLineConstraint)
	d.Labels = f.readStringMap("labels", maxLabels, mediumLineConstraint)
	d.Links = f.readStringMap("links", maxLinks, webLinkConstraint)
	d.Notes = f.readText("notes", multilineConstraint)
	d.PlannedAt = dropAbsurdTime(f.readTime("planned_at"))
	d.CommittedAt = dropAbsurdTime(f.readTime("committed_at"))
	d.KnownIssues = f.readLines("known_issues", maxKnownIssues, longLineConstraint)
	d.Repairs = readRepairs(f)
	readReleaseFields(f, &d)
	if len(f.unreadFields) > 0 {
		d.UnknownFieldsByName = f.unreadFields
	}
	return d, f.firstError()
}

// dropAbsurdTime drops placeholders such as 1970 and 9999. In UTC, the latter may have a year that the journal can't store.
func dropAbsurdTime(t time.Time) time.Time {
	if t.Year() <= 1970 || t.Year() >= 9999 {
		return time.Time{}
	}
	return t
}

func checkRequiredFields(d rules.Deployment, hasSource bool) error {
	nameHint := "add it, or publish to " + nativeSubjectSyntaxText
	if hasSource {
		nameHint = "add it, or give the source an expression for it, or let the source announce only one"
	}
	for _, required := range []struct{ field, value, hint string }{
		{"id", d.EventID, "add a unique ID, as bakewatch announce does"},
		{"service", d.Service, nameHint},
		{"environment", d.Environment, nameHint},
		{"version", d.Version, `add the deployed version, such as "2.4.0"`},
	} {
		if required.value == "" {
			return newInvalidEventError(required.field, missingFieldHint(required.field, d.UnknownFieldsByName, required.hint), "missing")
		}
	}
	if d.Strategy == rules.StrategyFeatureToggle && d.FeatureFlag == "" {
		return newInvalidEventError("flag", `write the name of the flag, or change the strategy "feature-toggle"`, "missing")
	}
	if d.Step == rules.DeploymentStageReached && d.StageName == "" {
		return newInvalidEventError("stage", `write the stage that was reached, such as "25%"`, "missing")
	}
	return nil
}

// missingFieldHint returns the hint, or a better one if the field is there in upper case.
func missingFieldHint(field string, extra map[string]json.RawMessage, hint string) string {
	for _, key := range slices.Sorted(maps.Keys(extra)) {
		if strings.EqualFold(key, field) {
			return "rename " + quoteValue(key) + " to " + quoteValue(field)
		}
	}
	return hint
}
