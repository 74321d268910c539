package web_test

import (
	"net/http"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

func TestOnlySendersThatKnowTheSecretAreAuthenticated(t *testing.T) {
	// The example in GitHub's "Validating webhook deliveries".
	const secret, body, signature = "It's a Secret to Everybody", "Hello, World!", "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
	const sha1Signature = "sha1=01dc10d0c83e72ed246219cdd91669667fe2ca59"
	t.Setenv("SECRET", secret)
	signing := func(scheme eventsource.SignatureScheme) *eventsource.Source {
		return &eventsource.Source{SecretEnv: "SECRET", Transport: eventsource.Transport{SignatureHeader: "X-Proof", SignatureScheme: scheme}}
	}
	basic := func(user, password string) string {
		r := http.Request{Header: http.Header{}}
		r.SetBasicAuth(user, password)
		return r.Header.Get("Authorization")
	}
	for _, test := range []struct {
		source       *eventsource.Source
		header       string
		right, wrong []string
	}{
		{
			signing(eventsource.SchemeHMACSHA256), "X-Proof",
			[]string{"sha256=" + signature, signature, "dXEH6g6yUJ/CESIczphLijdXC211hsIsRvQ3nIsEPhc="},
			[]string{"sha256=", "=", signature[:62], signature + "00", "0" + signature[1:], sha1Signature, secret},
		},
		{signing(eventsource.SchemeHMACSHA1), "X-Proof", []string{sha1Signature}, []string{signature}},
		{signing(eventsource.SchemeToken), "X-Proof", []string{secret}, []string{signature, secret[1:]}},
		{&eventsource.Source{TokenEnv: "SECRET"}, "Authorization", []string{"Bearer " + secret, "bearer " + secret}, []string{"Bearer", "Bearer x"}},
		{&eventsource.Source{TokenEnv: "SECRET", Transport: eventsource.Transport{TokenHeader: "X-Token"}}, "X-Token", []string{secret}, []string{"x"}},
		{&eventsource.Source{Username: "ci", PasswordEnv: "SECRET"}, "Authorization", []string{basic("ci", secret)}, []string{basic("eve", secret), basic("ci", ""), "Bearer " + secret}},
	} {
		known, err := web.ReadEventSecret(test.source)
		if err != nil {
			t.Fatal(err)
		}
		for isRight, values := range map[bool][]string{true: test.right, false: append(test.wrong, "")} {
			for _, value := range values {
				if err := known.Authenticate(web.EventRequest{Headers: http.Header{test.header: {value}}, Body: []byte(body)}); (err == nil) != isRight {
					t.Errorf("%s: %s: got %v", test.header, value, err)
				}
			}
		}
	}
}
