package rules

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TrustedEventSigner is one [trust.announcer.NAME] of the daemon's file: which deployments it may announce
// if events must be signed.
type TrustedEventSigner struct {
	NKeys        []string `toml:"nkeys" json:"nkeys,omitempty" doc:"Public NKeys (U…). Use two while you replace one."`
	Services     []string `toml:"services" json:"services,omitempty" doc:"Services it may announce. * at the end matches any rest."`
	Environments []string `toml:"environments" json:"environments,omitzero" doc:"Environments it may announce. Default: all."`
}

// MayAnnounce reports whether the signer has permission for the service in the environment. Nil Environments
// are all, and empty ones are none.
func (s TrustedEventSigner) MayAnnounce(service, environment string) bool {
	return slices.ContainsFunc(s.Services, func(pattern string) bool { return matchesTrailingWildcard(service, pattern) }) &&
		(s.Environments == nil || slices.Contains(s.Environments, environment))
}

func matchesTrailingWildcard(name, pattern string) bool {
	if prefix, found := strings.CutSuffix(pattern, "*"); found {
		return strings.HasPrefix(name, prefix)
	}
	return name == pattern
}

// TrustedEventSigners are all signers by name.
type TrustedEventSigners map[string]TrustedEventSigner

// ErrSignerMayNotAnnounce means that a key may not announce a deployment.
var ErrSignerMayNotAnnounce = errors.New("may not announce this deployment")

// FindAuthorizedSigner returns the name of the signer that has the key and may announce the deployment.
// The error wraps ErrSignerMayNotAnnounce.
func (s TrustedEventSigners) FindAuthorizedSigner(nkey string, d Deployment) (name string, err error) {
	known := ""
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if !slices.Contains(s[name].NKeys, nkey) {
			continue
		}
		if s[name].MayAnnounce(d.Service, d.Environment) {
			return name, nil
		}
		known = name
	}
	if known == "" {
		return "", fmt.Errorf("key %s %w: no [trust.announcer.NAME] has it", nkey, ErrSignerMayNotAnnounce)
	}
	return "", fmt.Errorf("key %s %w: announcer %s has no permission for %s in %s", nkey, ErrSignerMayNotAnnounce, known, d.Service, d.Environment)
}
