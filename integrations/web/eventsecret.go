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
	// Old is accepted too, while senders change over. It may be zero.
	Old outbound.Secret
}

// ReadEventSecret reads the source's file or environment variable.
func ReadEventSecret(s *eventsource.Source) (EventSecret, error) {
	secret, secretErr := outbound.ReadSecret("secret", s.SecretFile, s.SecretEnv)
	token, tokenErr := outbound.ReadSecret("token", s.TokenFile, s.TokenEnv)
	password, passwordErr := outbound.ReadSecret("password", s.PasswordFile, s.PasswordEnv)
	old, oldErr := outbound.ReadSecret("old_secret", s.OldSecretFile, s.OldSecretEnv)
	return EventSecret{cmp.Or(secret, token, password), s, old}, errors.Join(secretErr, tokenErr, passwordErr, oldErr)
}

// SignsBody reports whether requests carry a signature instead of the secret. Whoever has seen such a
// request can't write another, but can send it again.
func (e EventSecret) SignsBody() bool {
	return e.source.SecretFile+e.source.SecretEnv != "" && hashesByScheme[e.source.SignatureScheme] != nil
}

// Authenticate checks that the sender knows the secret, and throttles guesses. Its error quotes nothing from the request.
func (e EventSecret) Authenticate(in EventRequest) error {
	what, sent := e.findCredential(in.Headers)
	if sent != "" { // some clients send a password only after a refusal
		proven := e.countProvenBytes(in)
		if err := in.sender.throttle(proven); err != nil || proven > 0 {
			return err
		}
	}
	switch {
	case e.source.Username != "":
		return fmt.Errorf("the %s is missing or wrong", what)
	case e.SignsBody() && sent == "":
		return fmt.Errorf("the %s is missing; set the source's secret in your tool", what)
	case e.SignsBody():
		return fmt.Errorf("the %s is wrong; check that your tool has the same secret and signs the body with %s", what, e.source.SignatureScheme)
	case sent == "":
		return fmt.Errorf("the %s is missing", what)
	}
	return fmt.Errorf("the %s is wrong", what)
}

func (e EventSecret) findCredential(headers http.Header) (what, sent string) {
	user, password, isBasic := (&http.Request{Header: headers}).BasicAuth()
	s := e.source
	switch {
	case e.SignsBody():
		return "signature in the header " + s.SignatureHeader, headers.Get(s.SignatureHeader)
	case s.SecretFile+s.SecretEnv != "":
		return "secret in the header " + s.SignatureHeader, headers.Get(s.SignatureHeader)
	case s.Username != "":
		return "user or password of basic auth", password
	case isBasic && user == "" && headers.Get(s.TokenHeader) == "": // Flagger can set no header, only http://:TOKEN@host
		return "token in the URL", password
	}
	return "token in the header " + cmp.Or(s.TokenHeader, `"Authorization: Bearer"`), trimBearer(cmp.Or(headers.Get(s.TokenHeader), headers.Get("Authorization")))
}

// countProvenBytes returns the length of the secret that the sender knows, or 0.
func (e EventSecret) countProvenBytes(in EventRequest) int {
	_, sent := e.findCredential(in.Headers)
	user, _, _ := (&http.Request{Header: in.Headers}).BasicAuth()
	for _, secret := range []string{e.Reveal(), e.Old.Reveal()} {
		if secret != "" && e.proves(sent, secret, in.Body) && (e.source.Username == "" || user == e.source.Username) {
			return len(secret)
		}
	}
	return 0
}

func trimBearer(value string) string {
	if scheme, token, _ := strings.Cut(value, " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return value
}

// proves compares hashes, so that its duration tells nothing about the secret. A signature is hex or base64,
// with or without a prefix such as "sha256=". The prefix doesn't choose the hash.
func (e EventSecret) proves(sent, secret string, body []byte) bool {
	if !e.SignsBody() {
		got, want := sha256.Sum256([]byte(sent)), sha256.Sum256([]byte(secret))
		return hmac.Equal(got[:], want[:])
	}
	sent = strings.TrimRight(sent, "=")
	sent = sent[strings.IndexByte(sent, '=')+1:]
	mac := hmac.New(hashesByScheme[e.source.SignatureScheme], []byte(secret))
	mac.Write(body)
	for _, decode := range []func(string) ([]byte, error){hex.DecodeString, base64.RawStdEncoding.DecodeString} {
		if signature, err := decode(sent); err == nil && hmac.Equal(signature, mac.Sum(nil)) {
			return true
		}
	}
	return false
}
