package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/actions/authority"
)

// The paths of the login pages.
const (
	LoginPath         = "/login"
	LoginCallbackPath = "/callback"
	LogoutPath        = "/logout"
)

// IdentityProvider is an OpenID provider. A subject is that of an authority.IdentityProof. Errors are retryable if the
// provider doesn't respond.
type IdentityProvider interface {
	// VerifyBearerToken returns the subject of a valid token.
	VerifyBearerToken(ctx context.Context, token string) (subject string, err error)
	// AuthorizationURL returns the URL of the provider's login page. State, nonce and PKCE
	// verifier must be new and secret.
	AuthorizationURL(ctx context.Context, state, nonce, verifier string) (address string, err error)
	// ExchangeCode returns the subject for the code with which the provider redirects back.
	ExchangeCode(ctx context.Context, code, nonce, verifier string) (subject string, err error)
}

// LoginService logs people in at an OpenID provider. Sessions are stored in encrypted cookies, so that every replica
// with the same key accepts them.
type LoginService struct {
	IdentityProvider IdentityProvider
	// ProviderSettingsID identifies the provider and its settings. Sessions with another
	// ProviderSettingsID are invalid.
	ProviderSettingsID string
	// LoadCookieKey returns a key of SecretKeyLength bytes. With it, one can log in as any person.
	LoadCookieKey func(context.Context) ([]byte, error)
	// ExternalURL is the address under which people reach this server. With https, browsers send
	// the cookies only over TLS.
	ExternalURL     string
	SessionDuration time.Duration
	Logouts         LogoutStore
}

// LogoutStore remembers for all replicas which sessions were ended, because a copy of their cookie would still be valid.
type LogoutStore interface {
	// EndSession may forget the session after timeLeft, when it has expired.
	EndSession(ctx context.Context, id string, timeLeft time.Duration) error
	HasSessionEnded(ctx context.Context, id string) (bool, error)
}

const (
	loginAttemptTimeout = 10 * time.Minute
	maxNextPathLength   = 512 // bytes, because cookies are small
)

// loginAttempt is a login in progress.
type loginAttempt struct {
	OAuthState   string    `json:"s"`
	Nonce        string    `json:"n"`
	PKCEVerifier string    `json:"v"`
	NextPath     string    `json:"x"` // the page to open after the login
	ExpiresAt    time.Time `json:"e"`
}

type loginSession struct {
	Subject   string    `json:"s"`
	ExpiresAt time.Time `json:"e"`
}

// id differs for each login, because ExpiresAt has nanoseconds. It doesn't show who has logged in.
func (s loginSession) id() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%d %s", s.ExpiresAt.UnixNano(), s.Subject)))
}

func (l *LoginService) absoluteURL(path string) string {
	return strings.TrimSuffix(l.ExternalURL, "/") + path
}

// authenticateByTokenOrCookie returns the proof of a bearer token or, without an Authorization header, of the session
// cookie. tried is false if the request has neither.
func (l *LoginService) authenticateByTokenOrCookie(r *http.Request, now time.Time) (by authority.IdentityProof, tried bool, err error) {
	header := r.Header.Get("Authorization")
	if token, is := parseBearerToken(header); is {
		subject, err := l.IdentityProvider.VerifyBearerToken(r.Context(), token)
		return newOIDCProof(subject), true, classifyProviderError(err)
	}
	if header != "" {
		return authority.IdentityProof{}, false, nil
	}
	s, err := l.validSessionFromRequest(r, now)
	if err != nil || s.Subject == "" {
		return authority.IdentityProof{}, err != nil, err
	}
	return newOIDCProof(s.Subject), true, nil
}

// validSessionFromRequest returns the browser's session. It is zero if there is none, or if it has expired or was ended.
func (l *LoginService) validSessionFromRequest(r *http.Request, now time.Time) (s loginSession, err error) {
	if good, err := l.readSealedCookie(r, sessionCookieName, &s); err != nil || !good || !now.Before(s.ExpiresAt) {
		return loginSession{}, err
	}
	if hasEnded, err := l.Logouts.HasSessionEnded(r.Context(), s.id()); err != nil || hasEnded {
		return loginSession{}, err
	}
	return s, nil
}

func newOIDCProof(subject string) authority.IdentityProof {
	return authority.IdentityProof{Method: authority.AuthOIDC, Subject: subject}
}

func parseBearerToken(header string) (token string, is bool) {
	scheme, token, _ := strings.Cut(header, " ")
	return strings.TrimSpace(token), strings.EqualFold(scheme, "Bearer")
}

// classifyProviderError marks an error as errProviderUnavailable if a retry can help, and
// otherwise as errLoginRequired.
func classifyProviderError(err error) error {
	var classed *actions.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &classed) && classed.Class == actions.ErrorClassSafeToRetry:
		return fmt.Errorf("%w: %w", errProviderUnavailable, err)
	}
	return fmt.Errorf("%w: %w", errLoginRequired, err)
}

func newLoginAttempt(next string, now time.Time) loginAttempt {
	return loginAttempt{OAuthState: rand.Text(), Nonce: rand.Text(), PKCEVerifier: rand.Text() + rand.Text(), NextPath: sanitizeNextPath(next), ExpiresAt: now.Add(loginAttemptTimeout)}
}

// sanitizeNextPath returns LoginPath unless next is a path of this server, to prevent open redirects.
func sanitizeNextPath(next string) string {
	parsed, err := url.Parse(next)
	if err != nil || len(next) > maxNextPathLength || parsed.IsAbs() || parsed.Host != "" || !strings.HasPrefix(parsed.Path, "/") || strings.HasPrefix(parsed.Path, "//") || strings.ContainsAny(next, "\\\r\n\t") {
		return LoginPath
	}
	return (&url.URL{Path: parsed.Path, RawQuery: parsed.RawQuery}).String()
}
