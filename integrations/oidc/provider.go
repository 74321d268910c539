package oidc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
)

// Provider is an OpenID provider. It fetches the provider's metadata at the first use, so that the
// daemon can start while the provider is down. Errors are marked as retryable if the provider doesn't
// respond. It is safe for concurrent use.
type Provider struct {
	issuerURL              string
	usesEmailClaim         bool
	bearerTokenAudiences   []string
	httpClient             *http.Client
	oauthConfigWithoutURLs oauth2.Config // the URLs come with the provider's metadata
	redactor               outbound.Redactor
	now                    func() time.Time

	mu                     sync.Mutex
	runningOrLastDiscovery *discoveryAttempt // nil before the first use
}

// CheckMetadataAvailable returns an error if the provider's metadata is unknown and can't be fetched.
func (p *Provider) CheckMetadataAvailable(ctx context.Context) error {
	_, err := p.waitForDiscovery(ctx)
	return err
}

// VerifyBearerToken returns the subject of a token that is valid for one of the accepted audiences.
func (p *Provider) VerifyBearerToken(ctx context.Context, token string) (subject string, err error) {
	known, err := p.waitForDiscovery(ctx)
	if err != nil {
		return "", err
	}
	verified, err := p.verifyTokenSignatureAndExpiry(ctx, known, token, &oidc.Config{SkipClientIDCheck: true, Now: p.now})
	if err != nil {
		return "", err
	}
	isAccepted := func(audience string) bool { return slices.Contains(p.bearerTokenAudiences, audience) }
	if !slices.ContainsFunc(verified.Audience, isAccepted) {
		return "", actions.MarkErrorPermanent(fmt.Errorf("the token's audience is %q, want one of %q", verified.Audience, p.bearerTokenAudiences))
	}
	return p.configuredSubOrVerifiedEmail(verified, bearerTokenLacksEmail)
}

// AuthorizationURL returns the URL of the provider's login page. State, nonce and PKCE verifier must be new and secret.
func (p *Provider) AuthorizationURL(ctx context.Context, state, nonce, verifier string) (address string, err error) {
	_, oauth, err := p.waitForProviderAndOAuthConfig(ctx)
	if err != nil {
		return "", err
	}
	return oauth.AuthCodeURL(state, oidc.Nonce(nonce), oauth2.S256ChallengeOption(verifier)), nil
}

// ExchangeCode returns the subject for the single-use code with which the provider redirected back. Nonce and verifier
// are those of AuthorizationURL.
func (p *Provider) ExchangeCode(ctx context.Context, code, nonce, verifier string) (subject string, err error) {
	known, oauth, err := p.waitForProviderAndOAuthConfig(ctx)
	if err != nil {
		return "", err
	}
	tokens, err := oauth.Exchange(oidc.ClientContext(ctx, p.httpClient), code, oauth2.VerifierOption(verifier))
	if err != nil {
		return "", p.redactAndClassifyError(ctx, "the provider rejects the code", err)
	}
	token, ok := tokens.Extra("id_token").(string)
	if !ok {
		return "", actions.MarkErrorPermanent(errors.New("the provider returned no id_token: check that it supports OpenID Connect"))
	}
	verified, err := p.verifyTokenSignatureAndExpiry(ctx, known, token, &oidc.Config{ClientID: p.oauthConfigWithoutURLs.ClientID, Now: p.now})
	if err != nil {
		return "", err
	}
	if nonce == "" || verified.Nonce != nonce {
		return "", actions.MarkErrorPermanent(errors.New("the token belongs to another login: its nonce differs"))
	}
	return p.configuredSubOrVerifiedEmail(verified, p.explainMissingEmail())
}
