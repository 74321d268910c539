package eventsource

import (
	"errors"
	"reflect"
)

// Reading says how the payloads of one tool are signed and read.
type Reading struct {
	Expressions
	Transport
	Name string `toml:"name"`
	// Detect is an expression that is true for the tool's payloads. If it fails, it is false.
	Detect string `toml:"detect"`
	// Started is an expression that is true if a status which is otherwise ignored says that the deployment has begun.
	Started string `toml:"started"`
	// IsForge says that the tool reports any job which names an environment.
	IsForge bool `toml:"forge"`
	// NamesMustMatchSubject refuses an event on the native subject of another service or
	// environment. Otherwise the subject's names replace the tool's.
	NamesMustMatchSubject bool `toml:"names_must_match_subject"`
}

// Transport says what a tool puts into headers.
type Transport struct {
	SignatureHeader string          `toml:"signature_header" doc:"Header that proves the secret. Default: X-Hub-Signature-256."`
	SignatureScheme SignatureScheme `toml:"signature_scheme" doc:"What that header holds: an HMAC of the body, or the secret itself. Default: hmac-sha256."`
	TokenHeader     string          `toml:"token_header" doc:"Header with the token, for tools that don't send Authorization: Bearer."`
	KeptHeaders     []string        `toml:"keep_headers" doc:"HTTP headers that are stored with the event, besides content-type, ce-… and those that expressions name."`
}

// SignatureScheme is how a sender proves that it knows the secret.
type SignatureScheme string

// The schemes. An HMAC covers the body, and may follow a prefix such as "sha256=".
const (
	SchemeHMACSHA256 SignatureScheme = "hmac-sha256"
	SchemeHMACSHA512 SignatureScheme = "hmac-sha512"
	SchemeHMACSHA1   SignatureScheme = "hmac-sha1"
	SchemeToken      SignatureScheme = "token"
)

// ValidValues lists the schemes as they are written in the daemon's file.
func (SignatureScheme) ValidValues() []string {
	return []string{string(SchemeHMACSHA256), string(SchemeHMACSHA512), string(SchemeHMACSHA1), string(SchemeToken)}
}

// Expressions are CEL. Except for the first three, each gives the native event's field of its name.
type Expressions struct {
	When   string `toml:"when" doc:"CEL: whether the event counts. Others are ignored."`
	Status string `toml:"status" doc:"CEL: the tool's word for the outcome, such as success, failed or pending. Default: the body's status, state and result, and the event's type."`
	Fields string `toml:"fields" doc:"CEL: an object with any fields of the native event."`

	ID           string `toml:"id" doc:"CEL: the event's ID. Default: a hash of the body and its time."`
	Service      string `toml:"service" doc:"CEL: the service, or an alias. Default: the only name in services."`
	Environment  string `toml:"environment" doc:"CEL: the environment, or an alias. Default: the only name in environments, or production."`
	Version      string `toml:"version" doc:"CEL: the version, image or commit."`
	Step         string `toml:"step" doc:"CEL: started, stage, finished, rolled-back or cancelled. Default: what status says."`
	Strategy     string `toml:"strategy" doc:"CEL: rolling, blue-green, canary or feature-toggle."`
	Stage        string `toml:"stage" doc:"CEL: the stage that was reached."`
	Slot         string `toml:"slot" doc:"CEL: the slot of a blue-green deployment."`
	Flag         string `toml:"flag" doc:"CEL: the feature flag."`
	Cohort       string `toml:"cohort" doc:"CEL: who gets the feature."`
	Previous     string `toml:"previous" doc:"CEL: the version that was live before."`
	At           string `toml:"at" doc:"CEL: the time, as RFC 3339 or in seconds or milliseconds since 1970. Default: when the event arrived."`
	By           string `toml:"by" doc:"CEL: who deployed."`
	Authors      string `toml:"authors" doc:"CEL: a list of who wrote the change."`
	Release      string `toml:"release" doc:"CEL: the release that the deployment belongs to."`
	Reversible   string `toml:"reversible" doc:"CEL: whether the deployment can be undone."`
	Retry        string `toml:"retry" doc:"CEL: whether to watch the live version again."`
	Commit       string `toml:"commit" doc:"CEL: the commit."`
	Artifact     string `toml:"artifact" doc:"CEL: the image or package."`
	Labels       string `toml:"labels" doc:"CEL: an object of labels."`
	Links        string `toml:"links" doc:"CEL: an object of URLs."`
	Notes        string `toml:"notes" doc:"CEL: text for people."`
	Source       string `toml:"source" doc:"CEL: who sent the event."`
	PlannedAt    string `toml:"planned_at" doc:"CEL: when the version should go live."`
	CommittedAt  string `toml:"committed_at" doc:"CEL: when the change was committed."`
	KnownIssues  string `toml:"known_issues" doc:"CEL: a list of known issues."`
	Goal         string `toml:"goal" doc:"CEL: what the release should achieve."`
	Owner        string `toml:"owner" doc:"CEL: who is responsible for the release."`
	Risks        string `toml:"risks" doc:"CEL: a list of risks."`
	Changes      string `toml:"changes" doc:"CEL: a list of changes."`
	Instructions string `toml:"instructions" doc:"CEL: an object with texts for internal and users."`
	Evidence     string `toml:"evidence" doc:"CEL: a list of test results."`
}

// List returns the expressions that are set.
func (e *Expressions) List() []Expression {
	var list []Expression
	for field, value := range reflect.ValueOf(e).Elem().Fields() {
		if text := value.String(); text != "" {
			list = append(list, Expression{Key: field.Tag.Get("toml"), Text: text})
		}
	}
	return list
}

// Check compiles and type-checks the expressions. It joins one *rules.ConfigKeyError per mistake.
func (e *Expressions) Check() error {
	var errs []error
	for _, expression := range e.List() {
		errs = append(errs, expression.Check())
	}
	return errors.Join(errs...)
}
