package eventsource

import (
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules"
)

// UseKubernetes is the Use of a source that follows a cluster instead of receiving events.
const UseKubernetes = "kubernetes"

// Source is one [events.NAME] of the daemon's file.
type Source struct {
	Name    string `toml:"-"`
	Use     string `toml:"use" doc:"The tool whose events arrive here, such as github. Your other keys override how its events are read. If you set neither use nor version, Bakewatch detects the tool. With kubernetes, Bakewatch follows a cluster's rollouts itself."`
	Path    string `toml:"path" doc:"Where events are posted: /events or a path below it. Default without subject: /events/NAME."`
	Subject string `toml:"subject" doc:"NATS subject on which events arrive. It may have wildcards."`

	Services     []string `toml:"services" doc:"Services it may announce. * at the end matches any rest. Default: all."`
	Environments []string `toml:"environments" doc:"Environments it may announce. Default: all."`

	Kubeconfig string   `toml:"kubeconfig" doc:"For kubernetes: path of a kubeconfig. Default: $KUBECONFIG, ~/.kube/config, or the pod's service account."`
	Context    string   `toml:"context" doc:"For kubernetes: context in the kubeconfig. Default: its current one."`
	Namespaces []string `toml:"namespaces" doc:"For kubernetes: namespaces to follow. Default: all."`

	SecretFile   string `toml:"secret_file" doc:"Secret with which the tool signs its requests."`
	SecretEnv    string `toml:"secret_env" doc:"Secret with which the tool signs its requests."`
	TokenFile    string `toml:"token_file" doc:"Bearer token."`
	TokenEnv     string `toml:"token_env" doc:"Bearer token."`
	Username     string `toml:"username" doc:"User for basic auth."`
	PasswordFile string `toml:"password_file" doc:"Password for basic auth."`
	PasswordEnv  string `toml:"password_env" doc:"Password for basic auth."`

	OldSecretFile string  `toml:"old_secret_file" doc:"The previous secret, token or password. It still works while you replace it."`
	OldSecretEnv  string  `toml:"old_secret_env" doc:"The previous secret, token or password. It still works while you replace it."`
	Rights        []Right `toml:"may" doc:"What its secret allows for its services and environments. Default: announce and evidence."`

	Transport   // with the reading's values as defaults
	Expressions // only its own
}

// HasSecret reports whether senders must prove a secret, a token or a password.
func (s *Source) HasSecret() bool {
	return s.SecretFile+s.SecretEnv+s.TokenFile+s.TokenEnv+s.PasswordFile+s.PasswordEnv != ""
}

// MayAnnounce reports whether the source's services and environments include the deployment. A nil list
// includes all, and an empty one nothing.
func (s *Source) MayAnnounce(d rules.Deployment) bool {
	scope := rules.TrustedEventSigner{Services: s.Services, Environments: s.Environments}
	if s.Services == nil {
		scope.Services = []string{"*"}
	}
	return scope.MayAnnounce(d.Service, d.Environment)
}

// Catalog has all that is needed to read events. Its zero value reads native events only.
type Catalog struct {
	Sources  []*Source  // sorted by name
	Readings []*Reading // the shipped ones, in the order in which they are detected
	Statuses StatusWords
	// ClusterSources aren't among the Sources, so that no message can speak for them.
	ClusterSources []*Source
}

// SourceByName returns the source, or nil.
func (c Catalog) SourceByName(name string) *Source {
	return findFirst(c.Sources, func(s *Source) bool { return s.Name == name })
}

// SourceByPath returns the source that receives posts to the path, or nil.
func (c Catalog) SourceByPath(path string) *Source {
	return findFirst(c.Sources, func(s *Source) bool { return s.Path != "" && s.Path == path })
}

// SourceBySubject returns the source that receives the NATS subject, or nil.
func (c Catalog) SourceBySubject(subject string) *Source {
	return findFirst(c.Sources, func(s *Source) bool { return SubjectsOverlap(s.Subject, subject) })
}

// ReadingByName returns the shipped reading, or nil.
func (c Catalog) ReadingByName(name string) *Reading {
	return findFirst(c.Readings, func(r *Reading) bool { return r.Name == name })
}

// Subjects returns the NATS subjects of the sources, sorted.
func (c Catalog) Subjects() []string {
	var subjects []string
	for _, s := range c.Sources {
		if s.Subject != "" {
			subjects = append(subjects, s.Subject)
		}
	}
	slices.Sort(subjects)
	return subjects
}

// headerReference matches headers["x-event"], headers[?"x-event"], headers.event and "x-event" in headers.
var headerReference = regexp.MustCompile(`\bheaders(?:\[\??\s*["']([\w-]+)["']|\.\??(\w+))|["']([\w-]+)["']\s+in\s+headers\b`)

// KeepsHeader reports whether an HTTP header must be stored with an event, because it is needed to
// read it. The source may be nil. Headers with credentials are never kept.
func (c Catalog) KeepsHeader(s *Source, header string) bool {
	if s == nil {
		s = &Source{}
	}
	header = strings.ToLower(header)
	isHeader := func(name string) bool { return strings.EqualFold(name, header) }
	if slices.ContainsFunc([]string{"authorization", "cookie", s.SignatureHeader, s.TokenHeader}, isHeader) {
		return false
	}
	kept := append([]string{"content-type"}, s.KeptHeaders...)
	for _, r := range c.Readings {
		if s.Use == "" || s.Use == r.Name {
			kept = append(kept, r.KeptHeaders...)
		}
	}
	for _, e := range s.List() {
		for _, match := range headerReference.FindAllStringSubmatch(e.Text, -1) {
			kept = append(kept, match[1:]...)
		}
	}
	return strings.HasPrefix(header, "ce-") || slices.ContainsFunc(kept, isHeader)
}

// SubjectsOverlap reports whether a message can match both NATS subjects. "" matches nothing.
func SubjectsOverlap(a, b string) bool {
	if a == "" || b == "" {
		return false
	}
	left, right := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(left), len(right)) {
		if left[i] == ">" || right[i] == ">" {
			return true
		}
		if left[i] != right[i] && left[i] != "*" && right[i] != "*" {
			return false
		}
	}
	return len(left) == len(right)
}

func findFirst[T any](items []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i]
	}
	return nil
}
