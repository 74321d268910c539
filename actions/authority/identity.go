package authority

import (
	"errors"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// AuthMethod is how a person proved who they are.
type AuthMethod string

// The methods. Only the transport that checks a method writes it into an IdentityProof.
const (
	AuthClaimedLocalName AuthMethod = "local"     // a name given over a connection that only the operator's people have
	AuthSignature        AuthMethod = "signature" // a request signed with an nkey
	AuthBasic            AuthMethod = "basic"     // a user name and password
	AuthOIDC             AuthMethod = "oidc"
	AuthSignedLink       AuthMethod = "link" // a signed link that works once and for one person
	AuthSlack            AuthMethod = "slack"
	AuthPagerDuty        AuthMethod = "pagerduty"
)

// IdentityProof is what a transport verified about the sender of a request.
type IdentityProof struct {
	Method AuthMethod `json:"way"`
	// Subject is the sender's identity: a public key, a user name, an OIDC sub or lower-case email
	// address, a Slack or PagerDuty user ID; for AuthClaimedLocalName and AuthSignedLink the person's name.
	// Case matters.
	Subject string `json:"subject"`
}

// NewClaimedLocalNameProof returns the proof for a name given over a local connection.
func NewClaimedLocalNameProof(person string) IdentityProof {
	return IdentityProof{Method: AuthClaimedLocalName, Subject: person}
}

// IsConfirmedByOthers says whether someone other than the sender confirms the subject: a login service, or
// Bakewatch by a signed link. Anyone can claim a name or make a key.
func (p IdentityProof) IsConfirmedByOthers() bool {
	return slices.Contains([]AuthMethod{AuthBasic, AuthOIDC, AuthSignedLink, AuthSlack, AuthPagerDuty}, p.Method)
}

// String returns the proof for logs and messages, such as "slack U123".
func (p IdentityProof) String() string { return string(p.Method) + " " + p.Subject }

// PersonIdentifiers is one [person.NAME] of the daemon's file.
type PersonIdentifiers = rules.PersonIdentifiers

func doesProofBelongToPerson(p PersonIdentifiers, name string, proof IdentityProof) bool {
	if proof.Subject == "" {
		return false
	}
	switch proof.Method {
	case AuthSignature:
		return slices.Contains(p.NKeys, proof.Subject)
	case AuthBasic:
		return p.BasicAuthUser == proof.Subject
	case AuthOIDC:
		return p.OIDCSubject == proof.Subject
	case AuthSlack:
		return p.SlackUserID == proof.Subject
	case AuthPagerDuty:
		return p.PagerDuty == proof.Subject
	case AuthSignedLink:
		return p.MayUseSignedLinks && name == proof.Subject
	case AuthClaimedLocalName:
		return p.IsNameTrustedFromLocalhost && name == proof.Subject
	}
	return false
}

// PeopleDirectory finds people by their proofs.
type PeopleDirectory struct {
	PeopleByName map[string]PersonIdentifiers
	// TrustsLocalNames accepts any name on a local connection: the daemon's own NATS, or one that
	// the operator declared to be trusted.
	TrustsLocalNames bool
}

// ErrIdentityNotProven is returned if a proof doesn't stand for exactly one person.
var ErrIdentityNotProven = errors.New("doesn't identify a person")

// IdentifyPersonByProof returns the name of the person that a proof stands for. It is the only place
// that decides this, whichever way the proof came.
func (d PeopleDirectory) IdentifyPersonByProof(proof IdentityProof) (string, error) {
	if proof.Method == AuthClaimedLocalName && d.TrustsLocalNames && proof.Subject != "" {
		return proof.Subject, nil
	}
	var found []string
	for name, person := range d.PeopleByName {
		if doesProofBelongToPerson(person, name, proof) {
			found = append(found, name)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", fmt.Errorf("%s %q %w: see [person.NAME] in the config file", proof.Method, proof.Subject, ErrIdentityNotProven)
	}
	slices.Sort(found)
	return "", fmt.Errorf("%s %q %w: %s have it", proof.Method, proof.Subject, ErrIdentityNotProven, rules.JoinAnd(found))
}
