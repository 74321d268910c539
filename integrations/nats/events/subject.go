package events

import (
	"net/url"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

const (
	nativeSubjectPrefix     = "deployments."
	nativeSubjectSyntaxText = "deployments.<environment>.<service>"
	cdEventSubjectPrefix    = "dev.cdevents."
)

// completeAndCheckFromSubject completes the deployment from a native subject. If the body names
// an environment or service too, they must be the same: NATS grants permissions by subject.
// Other subjects are ignored.
//
// A dot in a name is written as %2E in the subject (shop%2Ev1). With a plain dot
// (deployments.production.shop.v1), the body must contain both names.
func completeAndCheckFromSubject(d *rules.Deployment, subject string) error {
	tail, ok := strings.CutPrefix(subject, nativeSubjectPrefix)
	if !ok || tail == d.Environment+"."+d.Service {
		return nil
	}
	tokens := strings.Split(tail, ".")
	if len(tokens) != 2 {
		return newInvalidEventError("subject", "publish to "+nativeSubjectSyntaxText+", and write a dot in a name as %2E",
			"%s does not match the environment and service in the body", quoteValue(subject))
	}
	if err := setOrCompareWithSubjectToken("environment", tokens[0], &d.Environment); err != nil {
		return err
	}
	return setOrCompareWithSubjectToken("service", tokens[1], &d.Service)
}

func setOrCompareWithSubjectToken(field, token string, value *string) error {
	named, err := url.PathUnescape(token)
	if err != nil || !nameConstraint.matches(named) {
		return newInvalidEventError("subject", nameConstraint.hint, "%s is not a valid %s", quoteValue(token), field)
	}
	if *value != "" && *value != named {
		return newInvalidEventError(field, "publish to "+nativeSubjectSyntaxText+" with the same names", "%s in the body, but %s in the subject", quoteValue(*value), quoteValue(named))
	}
	*value = named
	return nil
}

// dropNamesOfTool leaves the names to the subject. But a tool may send all its events to one
// subject, and a version in staging must not replace the one that is watched in production.
func (t *translation) dropNamesOfTool() error {
	_ = t.evaluateField("environment", "", t.reading.Environment) // the tool need not name one
	environment := textOf(t.fields["environment"])
	delete(t.fields, "service")
	delete(t.fields, "environment")
	if d, _ := ParseNativeSubject(t.subject); eventsource.IsProduction(d.Environment) && eventsource.FindTestEnvironment(environment) != "" {
		return newInvalidEventError("environment", "give each environment its own subject", "%s in the body, but the subject is for production", quoteValue(environment))
	}
	return nil
}

// ParseNativeSubject returns the service and environment, if the subject alone says them.
func ParseNativeSubject(subject string) (d rules.Deployment, ok bool) {
	err := completeAndCheckFromSubject(&d, subject)
	return d, err == nil && d.Service != ""
}

// SubjectFor returns the subject to publish the deployment's native event to.
func SubjectFor(d rules.Deployment) string {
	return nativeSubjectPrefix + escapeSubjectToken(d.Environment) + "." + escapeSubjectToken(d.Service)
}

var subjectTokenEscaper = strings.NewReplacer(".", "%2E", "/", "%2F")

func escapeSubjectToken(name string) string { return subjectTokenEscaper.Replace(name) }
