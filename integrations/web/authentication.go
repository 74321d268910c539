package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"go.yaml.in/yaml/v2"
	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// claimedPersonHeader has the claimed name of a request from this machine. It requires believe_local.
const claimedPersonHeader = "Bakewatch-As"

// authenticateRequest identifies who sends a request: by a login, a password or, if neither is configured, by
// claimedPersonHeader. It never uses the body or the query.
func (a *apiServer) authenticateRequest(r *http.Request) (authority.IdentityProof, error) {
	if a.LoginService != nil {
		if by, tried, err := a.LoginService.authenticateByTokenOrCookie(r, a.Now()); tried {
			return by, err
		}
	}
	users, err := readPasswordUsers(a.WebConfigFile)
	if err != nil {
		return authority.IdentityProof{}, err
	}
	if len(users) > 0 {
		return authenticateByPassword(r, users)
	}
	if a.LoginService != nil {
		return authority.IdentityProof{}, errLoginRequired
	}
	if !a.TrustNamesFromLocalhost || !senderOf(r).isAtPrivateDaemon {
		return authority.IdentityProof{}, errNoLoginConfigured
	}
	if err := checkRequestIsLocal(r); err != nil {
		return authority.IdentityProof{}, fmt.Errorf("%w: %w", errNoLoginConfigured, err)
	}
	if r.Header.Get(claimedPersonHeader) == "" {
		return authority.IdentityProof{}, fmt.Errorf("%w: put your name into the header %s", errNoLoginConfigured, claimedPersonHeader)
	}
	return authority.NewClaimedLocalNameProof(r.Header.Get(claimedPersonHeader)), nil
}

// checkSingleSignOn reports whether the request has the token or the session of a known person. An invalid token is an
// error. An invalid session is none, because its browser can log in again.
func (a *apiServer) checkSingleSignOn(r *http.Request) (bool, error) {
	if a.LoginService == nil {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), apiRequestTimeout)
	defer cancel()
	by, tried, err := a.LoginService.authenticateByTokenOrCookie(r.WithContext(ctx), a.Now())
	if !tried {
		return false, nil
	}
	if err == nil {
		_, err = a.IdentifyPersonByProof(by)
	}
	if err == nil {
		return true, nil
	}
	if _, hasToken := parseBearerToken(r.Header.Get("Authorization")); !hasToken && errors.Is(err, authority.ErrIdentityNotProven) {
		return false, nil
	}
	if errors.Is(err, errLoginRequired) {
		err = cmp.Or(senderOf(r).throttle(0), err)
	}
	a.logErrorAndCountIfUnauthenticated("login", err)
	return false, err
}

// isPasswordRequired reports whether a password is required. If the file can't be read, it is.
func (a *apiServer) isPasswordRequired() bool {
	users, err := readPasswordUsers(a.WebConfigFile)
	return err != nil || len(users) > 0
}

// authenticateByPassword checks the password again, because the file can change after the door has read it.
func authenticateByPassword(r *http.Request, users map[string]string) (authority.IdentityProof, error) {
	user, password, given := r.BasicAuth()
	hash, known := users[user]
	if !given || !known {
		return authority.IdentityProof{}, errLoginRequired
	}
	hasMatched := senderOf(r).matchedPassword == digestPassword(hash, password)
	if !hasMatched && bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) != nil {
		return authority.IdentityProof{}, errLoginRequired
	}
	return authority.IdentityProof{Method: authority.AuthBasic, Subject: user}, nil
}

// readPasswordUsers returns the users of a web config file with the hashes of their passwords.
func readPasswordUsers(file string) (map[string]string, error) {
	if file == "" {
		return nil, nil
	}
	text, err := userfile.ReadText(file, userfile.MaxYAML)
	if err != nil {
		return nil, fmt.Errorf("read the web config file: %w", err)
	}
	var config struct {
		Users map[string]string `yaml:"basic_auth_users"`
	}
	if err := yaml.Unmarshal(text, &config); err != nil {
		return nil, fmt.Errorf("the web config file %s is not valid YAML", file) // err can quote a secret
	}
	return config.Users, nil
}

var proxyHeaders = []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}

// checkRequestIsLocal returns nil if the request comes from this machine, without a proxy and for a local host name.
// The last check prevents DNS rebinding.
func checkRequestIsLocal(r *http.Request) error {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !from.Addr().Unmap().IsLoopback() {
		return fmt.Errorf("the request comes from %s, not from this machine", r.RemoteAddr)
	}
	for _, header := range proxyHeaders {
		if r.Header.Get(header) != "" {
			return fmt.Errorf("the request came through a proxy (header %s)", header)
		}
	}
	if host := stripPort(r.Host); host != "localhost" {
		if addr, err := netip.ParseAddr(host); err != nil || !addr.IsLoopback() {
			return errors.New("the request's host is not a local address: use 127.0.0.1 or localhost") // chats hear this, so it quotes nothing
		}
	}
	return nil
}

func stripPort(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		return name
	}
	return host
}
