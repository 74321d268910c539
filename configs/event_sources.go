package configs

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"sync"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

//go:embed events.toml
var shippedReadingsTOML string

// ShippedEventCatalog returns the readings of events.toml, without any source. It compiles no expression.
var ShippedEventCatalog = sync.OnceValue(func() eventsource.Catalog {
	var file struct {
		Status  eventsource.StatusWords
		Reading []*eventsource.Reading
	}
	if meta, err := toml.Decode(shippedReadingsTOML, &file); err != nil || len(meta.Undecoded()) > 0 {
		panic(fmt.Sprintf("the embedded events.toml is invalid: %v, unknown keys: %v", err, meta.Undecoded()))
	}
	return eventsource.Catalog{Readings: file.Reading, Statuses: file.Status}
})

var (
	sourceNamePattern    = regexp.MustCompile(`^[A-Za-z0-9][\w-]{0,63}$`)
	sourcePathPattern    = regexp.MustCompile(`^/events(/\w[\w.-]*)*$`)
	sourceSubjectPattern = regexp.MustCompile(`^[A-Za-z0-9][^\s.*>]*(\.([^\s.*>]+|\*))*(\.>)?$`)
	headerNamePattern    = regexp.MustCompile(`^[\w-]+$`)

	// reservedSubjects are read by default, or carry Bakewatch's journal and requests.
	reservedSubjects = []string{"deployments.>", "dev.cdevents.service.>", "bakewatch.>", "rollback.*.*", "rollback-live.>", "rollback-reply.>"}
)

func (d *DaemonConfig) loadEventSourceSections(root strict.Table) {
	d.Events = ShippedEventCatalog()
	tables := root.TablesByName("events")
	for _, name := range slices.Sorted(maps.Keys(tables)) {
		t, source := tables[name], &eventsource.Source{Name: name}
		if !sourceNamePattern.MatchString(name) {
			t.AddError("", fmt.Sprintf("%q is not a valid name", strict.ShortenText(name)), "use at most 64 letters, digits, _ and -")
			continue
		}
		if t.StringOrEmpty("use") == eventsource.UseKubernetes {
			d.loadClusterSource(t, source)
			continue
		}
		rejectKeys(t, clusterOnlyKeys, `is only for use = "kubernetes"`, "remove it")
		source.Transport = d.findTransportOfReading(t)
		t.Decode(source)
		source.SignatureHeader = cmp.Or(source.SignatureHeader, "X-Hub-Signature-256")
		source.SignatureScheme = cmp.Or(source.SignatureScheme, eventsource.SchemeHMACSHA256)
		if source.Path == "" && source.Subject == "" {
			source.Path = "/events/" + name
		}
		t.AddJoinedErrors(source.Check())
		d.checkSourcePath(t, source.Path)
		d.checkSourceSubject(t, source.Subject)
		checkSourceAuthentication(t, source)
		checkSourceRights(t, source)
		d.checkSourceAgainstTrust(t, source)
		checkAnnouncedNames(t, source.Services, source.Environments)
		warnOfEmptyScope(t, source.Services, source.Environments)
		d.Events.Sources = append(d.Events.Sources, source)
	}
}

func (d *DaemonConfig) findTransportOfReading(t strict.Table) eventsource.Transport {
	use := t.StringOrEmpty("use")
	names := []string{eventsource.UseKubernetes}
	for _, reading := range d.Events.Readings {
		if reading.Name == use {
			return reading.Transport
		}
		names = append(names, reading.Name)
	}
	if use != "" {
		t.AddError("use", fmt.Sprintf("use: there is no reading %q", strict.ShortenText(use)), strict.DidYouMeanHint(use, names))
	}
	return eventsource.Transport{}
}

func (d *DaemonConfig) checkSourcePath(t strict.Table, path string) {
	if other := d.Events.SourceByPath(path); other != nil {
		t.AddError("path", fmt.Sprintf("path: [events.%s] already has %s", other.Name, path), "give each source its own path")
	} else if path != "" && !sourcePathPattern.MatchString(path) {
		t.AddError("path", fmt.Sprintf("path must be /events or a path below it, not %q", strict.ShortenText(path)), `write it like "/events/deployer"`)
	}
}

func (d *DaemonConfig) checkSourceSubject(t strict.Table, subject string) {
	for _, reserved := range reservedSubjects {
		if eventsource.SubjectsOverlap(subject, reserved) {
			t.AddError("subject", fmt.Sprintf("subject: %q overlaps with %s, which Bakewatch uses itself", strict.ShortenText(subject), reserved), `choose another one, such as "cd.>"`)
		}
	}
	if subject != "" && !sourceSubjectPattern.MatchString(subject) {
		t.AddError("subject", fmt.Sprintf("subject: %q is not a valid subject for events", strict.ShortenText(subject)), `begin with a letter or digit, as in "cd.>" or "cd.*.done"`)
	} else if other := d.Events.SourceBySubject(subject); other != nil {
		t.AddError("subject", fmt.Sprintf("subject: %q overlaps with %s of [events.%s]", strict.ShortenText(subject), other.Subject, other.Name), "give each source its own subjects")
	}
}

func checkSourceAuthentication(t strict.Table, s *eventsource.Source) {
	keys := slices.DeleteFunc([]string{"secret_file", "secret_env", "token_file", "token_env", "password_file", "password_env"}, func(key string) bool { return !t.HasKey(key) })
	switch {
	case len(keys) > 1:
		t.AddError(keys[1], "only one of "+rules.JoinOr(keys)+" is allowed", "keep the one that your tool sends")
	case len(keys) == 1 && t.StringOrEmpty(keys[0]) == "":
		t.AddError(keys[0], keys[0]+" must not be empty", "")
	case len(keys) == 1 && s.Path == "":
		t.AddError(keys[0], keys[0]+" only protects HTTP, but this source has no path", "remove it and limit who may publish in NATS, or add a path")
	case (s.Username == "") != (s.PasswordFile+s.PasswordEnv == ""):
		t.AddError("username", "basic auth needs username, and password_file or password_env", "set both or neither")
	}
	headersByKey := map[string]string{"signature_header": s.SignatureHeader, "token_header": s.TokenHeader}
	for i, header := range s.KeptHeaders {
		headersByKey[fmt.Sprintf("keep_headers.%d", i)] = header
	}
	for key, header := range headersByKey {
		if header != "" && !headerNamePattern.MatchString(header) {
			t.AddError(key, "this is not the name of a header", `write it like "X-Signature"`)
		}
	}
}

// checkSourceAgainstTrust warns of a source whose events would be refused.
func (d *DaemonConfig) checkSourceAgainstTrust(t strict.Table, s *eventsource.Source) {
	switch trust := d.SignatureRequirements; {
	case !trust.RequiresSignatures():
	case s.Path != "" && !s.HasSecret():
		t.AddWarning("", "every post to "+s.Path+" is refused, because [trust] requires signatures", "add secret_file or token_file")
	case s.Subject != "" && (s.HasSecret() || len(trust.EventSigners) == 0):
		t.AddWarning("subject", "events on this subject need an announcer's signature, because a secret only counts over HTTP", "remove subject and let your tool post, or give a signing sender its own source")
	}
}
