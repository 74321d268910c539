package signing_test

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/integrations/nats/signing"
)

var signingTime = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func newKey(t testing.TB) signing.PrivateKey {
	t.Helper()
	key, err := signing.GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func signMessage(t testing.TB, key signing.PrivateKey, m signing.SignedContent) map[string][]string {
	t.Helper()
	headers, err := key.Sign(m, signingTime)
	if err != nil {
		t.Fatal(err)
	}
	return headers
}

func newVoteMessage() signing.SignedContent {
	return signing.SignedContent{
		Cluster: "main", Subject: "bakewatch.api.answer",
		Headers: map[string]string{"ce-id": "1", "ce-type": "2"}, Body: []byte(`{"choice":"keep"}`),
	}
}

func TestVerifyReturnsSigner(t *testing.T) {
	key := newKey(t)
	headers := signMessage(t, key, newVoteMessage())
	signed, err := signing.VerifySignature(newVoteMessage(), headers)
	if err != nil || signed.PublicKey != key.PublicKey() || !signed.SignedAt.Equal(signingTime) || signed.MessageID != headers[signing.HeaderMessageID][0] {
		t.Errorf("got %+v, %v", signed, err)
	}
	again := signMessage(t, key, newVoteMessage())
	if again[signing.HeaderMessageID][0] == signed.MessageID {
		t.Error("two messages have the same id")
	}
	lower := map[string][]string{}
	for name, values := range headers {
		lower[strings.ToLower(name)] = values
	}
	if _, err := signing.VerifySignature(newVoteMessage(), lower); err != nil {
		t.Errorf("verify lower-case headers: %v", err)
	}
}

func TestVerifyRejectsTampering(t *testing.T) {
	key, other := newKey(t), newKey(t)
	type tamperFunc = func(m *signing.SignedContent, headers map[string][]string)
	setHeader := func(name string, values ...string) tamperFunc {
		return func(_ *signing.SignedContent, headers map[string][]string) { headers[name] = values }
	}
	for name, tamper := range map[string]tamperFunc{
		"another subject":      func(m *signing.SignedContent, _ map[string][]string) { m.Subject = "bakewatch.api.cancel" },
		"another cluster":      func(m *signing.SignedContent, _ map[string][]string) { m.Cluster = "staging" },
		"no cluster":           func(m *signing.SignedContent, _ map[string][]string) { m.Cluster = "" },
		"another body":         func(m *signing.SignedContent, _ map[string][]string) { m.Body[10]++ },
		"a longer body":        func(m *signing.SignedContent, _ map[string][]string) { m.Body = append(m.Body, ' ') },
		"another header value": func(m *signing.SignedContent, _ map[string][]string) { m.Headers["ce-id"] = "2" },
		"an additional header": func(m *signing.SignedContent, _ map[string][]string) { m.Headers["ce-time"] = "" },
		"two headers joined": func(m *signing.SignedContent, _ map[string][]string) {
			m.Headers = map[string]string{"ce-id": "17:ce-type"}
		},
		"a letter moved to the cluster": func(m *signing.SignedContent, _ map[string][]string) {
			m.Cluster, m.Subject = "mainb", "akewatch.api.answer"
		},
		"another time":                    setHeader(signing.HeaderSignedAt, "2026-11-23T12:00:01Z"),
		"the same time in another format": setHeader(signing.HeaderSignedAt, "2026-11-23T12:00:00+00:00"),
		"an invalid time":                 setHeader(signing.HeaderSignedAt, "noon"),
		"another id":                      setHeader(signing.HeaderMessageID, "x"),
		"an id with a space":              setHeader(signing.HeaderMessageID, "a b"),
		"a long id":                       setHeader(signing.HeaderMessageID, strings.Repeat("a", 65)),
		"an id in two headers":            func(_ *signing.SignedContent, h map[string][]string) { h["bakewatch-id"] = h[signing.HeaderMessageID] },
		"another key":                     setHeader(signing.HeaderPublicKey, other.PublicKey()),
		"two keys":                        setHeader(signing.HeaderPublicKey, key.PublicKey(), other.PublicKey()),
		"no key":                          setHeader(signing.HeaderPublicKey),
		"an account's key":                setHeader(signing.HeaderPublicKey, newAccountPublicKey(t)),
		"an invalid key":                  setHeader(signing.HeaderPublicKey, strings.Repeat("U", 56)),
		"only a key": func(_ *signing.SignedContent, h map[string][]string) {
			maps.DeleteFunc(h, func(name string, _ []string) bool { return name != signing.HeaderPublicKey })
		},
		"another key's signature": func(m *signing.SignedContent, h map[string][]string) {
			h[signing.HeaderSignature] = signMessage(t, other, *m)[signing.HeaderSignature]
		},
		"no signature":       setHeader(signing.HeaderSignature),
		"an empty signature": setHeader(signing.HeaderSignature, ""),
		"invalid base64":     setHeader(signing.HeaderSignature, "%"),
		"a short signature": func(_ *signing.SignedContent, h map[string][]string) {
			h[signing.HeaderSignature] = []string{h[signing.HeaderSignature][0][:40]}
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newVoteMessage()
			headers := signMessage(t, key, m)
			tamper(&m, headers)
			if signed, err := signing.VerifySignature(m, headers); !errors.Is(err, signing.ErrInvalidSignature) || signed != (signing.VerifiedSignature{}) {
				t.Errorf("%+v, %v", signed, err)
			}
		})
	}
}

func newAccountPublicKey(t testing.TB) string {
	t.Helper()
	pair, err := nkeys.CreateAccount()
	if err != nil {
		t.Fatal(err)
	}
	public, err := pair.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return public
}

func TestUnsignedMessage(t *testing.T) {
	for _, headers := range []map[string][]string{nil, {"Ce-Id": {"1"}}} {
		if _, err := signing.VerifySignature(newVoteMessage(), headers); !errors.Is(err, signing.ErrUnsigned) || signing.HasSignature(headers) {
			t.Errorf("headers %v: got %v, want ErrUnsigned", headers, err)
		}
	}
}

func TestSignatureIsFreshForFiveMinutes(t *testing.T) {
	for after, fresh := range map[time.Duration]bool{
		0: true, signing.MaxSignatureAge: true, -signing.MaxSignatureAge: true,
		signing.MaxSignatureAge + time.Second: false, -signing.MaxSignatureAge - time.Second: false, 24 * time.Hour: false,
	} {
		err := signing.VerifiedSignature{SignedAt: signingTime}.CheckFreshness(signingTime.Add(after))
		if (err == nil) != fresh || err != nil && !errors.Is(err, signing.ErrWrongSignatureTime) {
			t.Errorf("received %s after signing: got %v, want fresh %t", after, err, fresh)
		}
	}
}

func TestReplayDetector(t *testing.T) {
	var detector signing.ReplayDetector
	first := signing.VerifiedSignature{PublicKey: "A", MessageID: "1"}
	steps := []struct {
		name     string
		by       signing.VerifiedSignature
		seq      uint64
		storedAt time.Time
		want     error
	}{
		{"a new message", first, 7, signingTime, nil},
		{"the same message delivered again", first, 7, signingTime, nil},
		{"a copy", first, 8, signingTime.Add(time.Minute), signing.ErrReplayed},
		{"the same id from another key", signing.VerifiedSignature{PublicKey: "B", MessageID: "1"}, 9, signingTime.Add(time.Minute), nil},
		{"a copy at the end of the window", first, 10, signingTime.Add(10 * time.Minute), signing.ErrReplayed},
		{"a copy in the next window", first, 11, signingTime.Add(11 * time.Minute), signing.ErrReplayed},
		{"the first message delivered again", first, 7, signingTime, nil},
	}
	for _, s := range steps {
		if err := detector.CheckReplayAndRemember(s.by, s.seq, s.storedAt); !errors.Is(err, s.want) {
			t.Errorf("%s: got %v, want %v", s.name, err, s.want)
		}
	}
}

func TestReplayDetectorHasBoundedMemory(t *testing.T) {
	var detector signing.ReplayDetector
	maxIDs := 0
	for i := range 200_000 {
		id := signing.VerifiedSignature{PublicKey: "A", MessageID: string(rune('a'+i%26)) + time.Duration(i).String()}
		if err := detector.CheckReplayAndRemember(id, uint64(i), signingTime); err != nil {
			t.Fatal(err)
		}
		maxIDs = max(maxIDs, detector.Len())
	}
	if maxIDs > 100_000 {
		t.Errorf("%d ids are remembered", maxIDs)
	}
}

func TestParseKeyAcceptsSeedAndCredentials(t *testing.T) {
	key := newKey(t)
	seed, err := key.Seed()
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"a seed":      string(seed) + "\n",
		"credentials": "-----BEGIN NATS USER JWT-----\nx\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n" + string(seed) + "\n------END USER NKEY SEED------\n",
	} {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if read, err := signing.ReadKeyFile(file); err != nil || read.PublicKey() != key.PublicKey() {
			t.Errorf("read %s: got %v, %v", name, read, err)
		}
	}
	half := string(seed[:30])
	for name, text := range map[string]string{"half a seed": half, "nothing": "", "a public key": key.PublicKey()} {
		if _, err := signing.ParseKey([]byte(text)); err == nil || text != "" && strings.Contains(err.Error(), text) {
			t.Errorf("parse %s: got error %v, want one without the text", name, err)
		}
	}
	if _, err := signing.ReadKeyFile(filepath.Join(t.TempDir(), "none")); err == nil {
		t.Error("reading a missing file succeeded")
	}
}

// readExampleFile reads a file of the example in docs/reference/security.md.
func readExampleFile(t testing.TB, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "example", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func readExampleHeaders(t testing.TB) map[string][]string {
	t.Helper()
	headers := map[string][]string{}
	for line := range strings.Lines(string(readExampleFile(t, "headers"))) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		headers[name] = []string{value}
	}
	return headers
}

func TestExampleInDocs(t *testing.T) {
	m := signing.SignedContent{Subject: "deployments.production.checkout", Body: readExampleFile(t, "body.json")}
	headers := readExampleHeaders(t)
	id, at := headers[signing.HeaderMessageID][0], headers[signing.HeaderSignedAt][0]
	if text := m.BytesToSign(id, at); string(text) != string(readExampleFile(t, "text")) {
		t.Errorf("got bytes to sign %q", text)
	}
	signed, err := signing.VerifySignature(m, headers)
	if err != nil {
		t.Fatal(err)
	}
	key, err := signing.ParseKey(readExampleFile(t, "key.nk"))
	if err != nil || signed.PublicKey != key.PublicKey() {
		t.Errorf("signed by %s, want %s: %v", signed.PublicKey, key, err)
	}
	if made, err := key.SignWithIDAndTimeForTest(m, id, at); err != nil || !maps.EqualFunc(made, headers, slices.Equal[[]string]) {
		t.Errorf("signing again returned %v, %v", made, err)
	}
	if !slices.Equal(signing.HeaderNames(), []string{"Bakewatch-Key", "Bakewatch-Time", "Bakewatch-Id", "Bakewatch-Signature"}) {
		t.Errorf("got header names %q", signing.HeaderNames())
	}
}
