package oidc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"

	"github.com/bakewatch/bakewatch/actions"
)

// verifyTokenSignatureAndExpiry checks the token's signature and validity period.
func (p *Provider) verifyTokenSignatureAndExpiry(ctx context.Context, known *oidc.Provider, token string, config *oidc.Config) (*oidc.IDToken, error) {
	verified, err := known.Verifier(config).Verify(ctx, token) // this verifier caches the provider's keys
	if err != nil {
		return nil, p.redactAndClassifyError(ctx, "the token is invalid", err)
	}
	return verified, nil
}

// redactAndClassifyError redacts secrets and marks the error as retryable if the provider doesn't respond.
func (p *Provider) redactAndClassifyError(ctx context.Context, what string, err error) error {
	redacted := fmt.Errorf("%s: %s", what, p.redactor.RedactedExcerpt(err.Error(), 300))
	// Compares texts, because go-oidc doesn't wrap the error of fetching keys.
	if strings.Contains(err.Error(), errProviderUnavailable.Error()) || ctx.Err() != nil {
		return actions.MarkErrorSafeToRetry(redacted)
	}
	return actions.MarkErrorPermanent(redacted)
}

// explainMissingEmail is for a browser's login. Some providers give the address only at their UserInfo endpoint, even with the scope.
func (p *Provider) explainMissingEmail() string {
	if slices.Contains(p.oauthConfigWithoutURLs.Scopes, "email") {
		return `the ID token has no claim "email", although Bakewatch requested that scope: the provider must put the claim into the ID token`
	}
	return `the ID token has no claim "email": add the scope "email" to scopes in [http.oidc], and the provider must put the claim into the ID token`
}

// bearerTokenLacksEmail names no scope, because the sender has requested the token.
const bearerTokenLacksEmail = `the token has no claim "email": the provider must put the claim into the token`

// configuredSubOrVerifiedEmail returns the configured claim: sub or email. withoutEmail is the error if that is missing.
func (p *Provider) configuredSubOrVerifiedEmail(token *oidc.IDToken, withoutEmail string) (string, error) {
	if !p.usesEmailClaim {
		if token.Subject == "" {
			return "", actions.MarkErrorPermanent(errors.New(`the token has no claim "sub": the provider must put the claim into the token`))
		}
		return token.Subject, nil
	}
	var claims struct {
		Email    string `json:"email"`
		Verified bool   `json:"email_verified"`
	}
	if err := token.Claims(&claims); err != nil {
		return "", actions.MarkErrorPermanent(fmt.Errorf("can't read the token's email and email_verified: %s", p.redactor.RedactedExcerpt(err.Error(), 200)))
	}
	switch {
	case claims.Email == "":
		return "", actions.MarkErrorPermanent(errors.New(withoutEmail))
	case !claims.Verified:
		return "", actions.MarkErrorPermanent(fmt.Errorf("the provider hasn't verified the address %q, so it may belong to someone else", actions.TruncateText(claims.Email, 200)))
	}
	return lowerASCII(claims.Email), nil
}

// lowerASCII only changes ASCII letters, because some others have an ASCII letter as lower case, which would make the
// address someone else's.
func lowerASCII(address string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r - 'A' + 'a'
		}
		return r
	}, address)
}
