package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/phrase"
)

// signingKeyFileEnvVar is the default of --key.
const signingKeyFileEnvVar = "BAKEWATCH_KEY_FILE"

func (p *Program) addSigningKeyFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.signingKeyFile, "key", "", "sign with the key in this file, see \"bakewatch key new\" (default $"+signingKeyFileEnvVar+")")
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		if p.signingKeyFile == "" && !cmd.Flags().Changed("as") {
			p.signingKeyFile = p.Getenv(signingKeyFileEnvVar)
		}
	}
}

// addPersonIdentityFlags adds --as and --key, which identify the person.
func (p *Program) addPersonIdentityFlags(cmd *cobra.Command, as *string) {
	addPersonFlag(cmd, as)
	p.addSigningKeyFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("as", "key")
}

func (p *Program) loadSigningKey() error {
	if p.signingKeyFile == "" {
		return nil
	}
	key, err := signing.ReadKeyFile(p.signingKeyFile)
	if err != nil {
		return withErrorHint(err, "name a key file with --key or $%s; to create one: bakewatch key new", signingKeyFileEnvVar)
	}
	p.signingKey = &key
	return nil
}

// resolveIdentityProof returns who is logged in, the key's owner, or else the name that the person claims.
func (p *Program) resolveIdentityProof(as string) (authority.IdentityProof, error) {
	if person := p.httpCaller.Person; person != "" {
		if as != "" && as != person {
			return authority.IdentityProof{}, newUsageError("you are logged in as %s, so leave out --as %s", person, as)
		}
		as = person
	}
	if p.signingKey != nil {
		return authority.IdentityProof{Method: authority.AuthSignature, Subject: p.signingKey.PublicKey()}, nil
	}
	person, err := resolvePersonName(as)
	if err != nil {
		return authority.IdentityProof{}, withErrorHint(err, "name yourself: %s", p.formatCommandWithName())
	}
	return authority.NewClaimedLocalNameProof(person), nil
}

// withRefusalHint replaces the hint if the daemon has refused the person, and says how to act as another.
func (p *Program) withRefusalHint(err error, hint string, args ...any) error {
	claimsName := p.signingKey == nil && p.httpCaller.Person == ""
	isUnproven := errors.Is(err, authority.ErrIdentityNotProven)
	isOutsider := mentions(err, authority.ErrVoterNotAsked) || mentions(err, authority.ErrNotInArmGroup)
	switch {
	case isUnproven && claimsName && phrase.IsAboutUnknownPerson(err.Error()):
		return withErrorHint(err, "name yourself with --as NAME, or sign with --key FILE; both must be in [person.NAME] of the config file: %s", p.formatCommandWithName())
	case isUnproven:
		return withErrorHint(err, "sign with --key FILE; the key must be in [person.NAME] nkeys of the config file")
	case isOutsider && claimsName:
		return withErrorHint(err, "if you are one of them, name yourself with --as NAME: %s", p.formatCommandWithName())
	case isOutsider:
		return withErrorHint(err, "they can run the same command with their own login or key")
	}
	return withErrorHint(err, hint, args...)
}

// mentions is errors.Is for the daemon's errors that arrive only as text.
func mentions(err, cause error) bool { return phrase.Quotes(err.Error(), cause.Error()) }
