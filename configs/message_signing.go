package configs

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/configs/internal/strict"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// SignatureRequirements has the keys of [trust]: whether messages must be signed, and who can announce deployments.
type SignatureRequirements struct {
	IsRequired   *bool                     `toml:"required" doc:"Require signatures. With an external NATS, auto and veto need this key, true or false."`
	EventSigners rules.TrustedEventSigners `toml:"announcer" doc:"Who may announce deployments if signatures are required, by name."`
}

// RequiresSignatures reports whether events, votes and commands must be signed.
func (t SignatureRequirements) RequiresSignatures() bool { return t.IsRequired != nil && *t.IsRequired }

// acceptsUnsignedOnlyByDefault reports whether everyone who can publish on an external NATS is trusted
// although the operator didn't set this explicitly.
func (d *DaemonConfig) acceptsUnsignedOnlyByDefault() bool {
	return !d.NATS.IsEmbedded() && d.SignatureRequirements.IsRequired == nil
}

// serviceOrPrefixPattern matches "checkout", "shop-*" and "*".
var serviceOrPrefixPattern = regexp.MustCompile(`^([A-Za-z0-9][A-Za-z0-9._/@:+-]{0,127}|([A-Za-z0-9][A-Za-z0-9._/@:+-]{0,126})?\*)$`)

func (d *DaemonConfig) checkEventSigners(t strict.Table) {
	known := map[string]string{}
	for name, announcer := range t.TablesByName("announcer") {
		checkEventSigner(announcer, d.SignatureRequirements.EventSigners[name])
		for i, key := range d.SignatureRequirements.EventSigners[name].NKeys {
			place := fmt.Sprintf("nkeys.%d", i)
			if other, twice := known[key]; twice {
				announcer.AddError(place, fmt.Sprintf("nkeys: announcer %q has the same key", other), "create a key for each announcer")
			}
			known[key] = name
			checkPublicNKey(announcer, place, key)
		}
	}
	switch {
	case d.SignatureRequirements.RequiresSignatures() && len(known)+len(d.Events.ClusterSources) == 0 && !slices.ContainsFunc(d.Events.Sources, (*eventsource.Source).HasSecret):
		t.AddError("required", "required = true needs an announcer, or no one can announce deployments",
			"add [trust.announcer.NAME] with services and nkeys, which `bakewatch key new` creates")
	case !d.SignatureRequirements.RequiresSignatures() && len(known) > 0:
		t.AddWarning("announcer", "announcers have no effect, because signatures aren't required", "set required = true in [trust]")
	}
}

func checkEventSigner(t strict.Table, a rules.TrustedEventSigner) {
	if len(a.NKeys) == 0 {
		t.AddError("nkeys", "nkeys is required", "add nkeys = [\"U…\"] with a key from `bakewatch key new`")
	}
	if a.Services == nil {
		t.AddError("services", "services is required", `add services = ["checkout", "shop-*"], or ["*"] for all`)
	}
	checkAnnouncedNames(t, a.Services, a.Environments)
	warnOfEmptyScope(t, a.Services, a.Environments)
}

// warnOfEmptyScope is no error: a reload would refuse the file, and keep the rights that were just taken away.
func warnOfEmptyScope(t strict.Table, services, environments []string) {
	if services != nil && len(services) == 0 {
		t.AddWarning("services", "services = [] grants nothing, so this sender is refused for every service", `list its services, or write ["*"] for all`)
	}
	if environments != nil && len(environments) == 0 {
		t.AddWarning("environments", "environments = [] grants nothing, so this sender is refused in every environment", "list its environments, or remove the key for all")
	}
}

func checkAnnouncedNames(t strict.Table, services, environments []string) {
	for i, service := range services {
		if !serviceOrPrefixPattern.MatchString(service) {
			t.AddError(fmt.Sprintf("services.%d", i), fmt.Sprintf("services: %q is not a valid name", strict.ShortenText(service)), validNameHint+", and * only at the end")
		}
	}
	for i, environment := range environments {
		if !rules.IsValidName(environment) {
			t.AddError(fmt.Sprintf("environments.%d", i), fmt.Sprintf("environments: %q is not a valid name", strict.ShortenText(environment)), validNameHint)
		}
	}
}

// checkPublicNKey checks a public key. The error doesn't show it, because it may be the secret key.
func checkPublicNKey(t strict.Table, key, nkey string) {
	switch {
	case nkeys.IsValidPublicUserKey(nkey):
	case len(nkey) > 0 && nkey[0] == 'S':
		t.AddError(key, "nkeys: this is the secret key", "create a new key, because this one is exposed now, and write its public part, which begins with U")
	default:
		t.AddError(key, "nkeys: this is not the public NKey of a user", "use the 56 characters beginning with U that `bakewatch key new` prints")
	}
}
