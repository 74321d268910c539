package events

import (
	"net/url"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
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

// SubjectFor returns the subject to publish the deployment's native event to.
func SubjectFor(d rules.Deployment) string {
	return nativeSubjectPrefix + escapeSubjectToken(d.Environment) + "." + escapeSubjectToken(d.Service)
}

var subjectTokenEscaper = strings.NewReplacer(".", "%2E", "/", "%2F")

func escapeSubjectToken(name string) string { return subjectTokenEscaper.Replace(name) }
