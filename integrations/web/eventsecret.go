package web

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"net/http"
	"strings"

	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

var hashesByScheme = map[eventsource.SignatureScheme]func() hash.Hash{
	eventsource.SchemeHMACSHA1: sha1.New, eventsource.SchemeHMACSHA256: sha256.New, eventsource.SchemeHMACSHA512: sha512.New,
}

// EventSecret is the secret, token or password of a source.
type EventSecret struct {
	outbound.Secret
	source *eventsource.Source
}

// ReadEventSecret reads the source's file or environment variable.
func ReadEventSecret(s *eventsource.Source) (EventSecret, error) {
	secret, secretErr := outbound.ReadSecret("secret", s.SecretFile, s.SecretEnv)
	token, tokenErr := outbound.ReadSecret("token", s.TokenFile, s.TokenEnv)
	password, passwordErr := outbound.ReadSecret("password", s.PasswordFile, s.PasswordEnv)
	return EventSecret{cmp.Or(secret, token, password), s}, errors.Join(secretErr, tokenErr, passwordErr)
}

// SignsBody reports whether requests carry a signature instead of the secret. Whoever has seen such a
// request can't write another, but can send it again.
func (e EventSecret) SignsBody() bool {
	return e.source.SecretFile+e.source.SecretEnv != "" && hashesByScheme[e.source.SignatureScheme] != nil
}

// Authenticate checks that the sender knows the secret. Its error quotes nothing from the request.
func (e EventSecret) Authenticate(in EventRequest) error {
	s := e.source
	switch {
	case e.SignsBody():
		return e.checkSignature(in)
	case s.SecretFile+s.SecretEnv != "":
		return e.checkSentSecret("secret in the header "+s.SignatureHeader, in.Headers.Get(s.SignatureHeader))
	case s.Username != "":
		user, password, _ := (&http.Request{Header: in.Headers}).BasicAuth()
		if !e.equals(password) || user != s.Username {
			return errors.New("the user or password of basic auth is missing or wrong")
		}
		return nil
	case in.Headers.Get(s.TokenHeader) != "":
		return e.checkSentSecret("token in the header "+s.TokenHeader, trimBearer(in.Headers.Get(s.TokenHeader)))
	}
	return e.checkSentSecret("token in the header "+cmp.Or(s.TokenHeader, `"Authorization: Bearer"`), trimBearer(in.Headers.Get("Authorization")))
}

func trimBearer(value string) string {
	if scheme, token, _ := strings.Cut(value, " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return value
}

func (e EventSecret) checkSentSecret(what, sent string) error {
	switch {
	case sent == "":
		return fmt.Errorf("the %s is missing", what)
	case !e.equals(sent):
		return fmt.Errorf("the %s is wrong", what)
	}
	return nil
}

// equals compares hashes, so that its duration tells nothing about the secret.
func (e EventSecret) equals(sent string) bool {
	got, want := sha256.Sum256([]byte(sent)), sha256.Sum256([]byte(e.Reveal()))
	return hmac.Equal(got[:], want[:])
}

// checkSignature accepts hex and base64, with or without a prefix such as "sha256=". The prefix doesn't choose the hash.
func (e EventSecret) checkSignature(in EventRequest) error {
	header, scheme := e.source.SignatureHeader, e.source.SignatureScheme
	sent := in.Headers.Get(header)
	if sent == "" {
		return fmt.Errorf("the signature in the header %s is missing; set the source's secret in your tool", header)
	}
	sent = strings.TrimRight(sent, "=")
	sent = sent[strings.IndexByte(sent, '=')+1:]
	mac := hmac.New(hashesByScheme[scheme], []byte(e.Reveal()))
	mac.Write(in.Body)
	for _, decode := range []func(string) ([]byte, error){hex.DecodeString, base64.RawStdEncoding.DecodeString} {
		if signature, err := decode(sent); err == nil && hmac.Equal(signature, mac.Sum(nil)) {
			return nil
		}
	}
	return fmt.Errorf("the signature in the header %s is wrong; check that your tool has the same secret and signs the body with %s", header, scheme)
}
