package nats_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	client "github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/watcher"
)

func newSigningKey(t testing.TB) signing.PrivateKey {
	t.Helper()
	key, err := signing.GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// signatureCheckingFakeDesk identifies people by their keys and counts refused requests.
type signatureCheckingFakeDesk struct {
	*fakeDesk
	conn                *nats.Conn
	cfg                 nats.DeskServerConfig
	peopleDirectory     atomic.Pointer[authority.PeopleDirectory]
	refusedRequestCount atomic.Int32
}

func newAuthenticatedFakeDesk(t testing.TB, store string, ana signing.PrivateKey) *signatureCheckingFakeDesk {
	t.Helper()
	b := &signatureCheckingFakeDesk{fakeDesk: &fakeDesk{}, conn: startEmbeddedServerAndConnect(t, store)}
	b.peopleDirectory.Store(&authority.PeopleDirectory{PeopleByName: map[string]authority.PersonIdentifiers{"ana": {NKeys: []string{ana.PublicKey()}}}})
	b.cfg = nats.DeskServerConfig{
		Desk: b, SignedClusterName: "main",
		AdvertisesRequiredSignatures: func() bool { return true },
		IdentifyPersonByProof: func(p authority.IdentityProof) (string, error) {
			return b.peopleDirectory.Load().IdentifyPersonByProof(p)
		},
		OnUnauthenticatedRequest: func(string) { b.refusedRequestCount.Add(1) },
	}
	return b
}

func newSignedDisarmRequest(t testing.TB, key signing.PrivateKey, cluster string, at time.Time) *client.Msg {
	t.Helper()
	msg := &client.Msg{Subject: "bakewatch.api.disarm", Data: []byte(`{"reason":"moving","by":"zoe"}`)}
	headers, err := key.Sign(signing.SignedContent{Cluster: cluster, Subject: msg.Subject, Body: msg.Data}, at)
	if err != nil {
		t.Fatal(err)
	}
	msg.Header = headers
	return msg
}

// sendRequestAndReadError returns the code and text of the error, if any.
func (b *signatureCheckingFakeDesk) sendRequestAndReadError(t testing.TB, msg *client.Msg) (code, text string) {
	t.Helper()
	b.lastCallText = ""
	reply, err := b.conn.RawConn().RequestMsgWithContext(t.Context(), msg)
	if err != nil {
		t.Fatal(err)
	}
	return reply.Header.Get("Nats-Service-Error-Code"), reply.Header.Get("Nats-Service-Error")
}

func TestSignatureIdentifiesSender(t *testing.T) {
	ana := newSigningKey(t)
	b := newAuthenticatedFakeDesk(t, t.TempDir(), ana)
	serveDesk(t, b.conn, b.cfg)
	if code, text := b.sendRequestAndReadError(t, newSignedDisarmRequest(t, ana, "main", time.Now())); code != "" || b.lastCallText != "disarm { signature "+ana.PublicKey()+" moving false 0s false}" {
		t.Errorf("got error %s %s, call %q", code, text, b.lastCallText)
	}
	for name, deskClient := range map[string]watcher.Desk{
		"with a cluster name":    nats.NewSigningDeskClient(b.conn.RawConn(), ana, "main"),
		"without a cluster name": nats.NewSigningDeskClient(b.conn.RawConn(), ana, ""),
	} {
		t.Run(name, func(t *testing.T) {
			by := "signature " + ana.PublicKey()
			ref := watcher.WatchRef{NumberEventIDOrService: "checkout"}
			for want, call := range map[string]func() error{
				"answer {checkout } " + by + " keep 9": func() error {
					_, err := deskClient.RecordVote(t.Context(), ref, authority.Vote{Person: "zoe", Proof: authority.NewClaimedLocalNameProof("zoe"), Choice: authority.ChoiceKeepVersion, QuestionSeq: 9})
					return err
				},
				"cancel {checkout } " + by + " why": func() error {
					_, err := deskClient.CancelWatch(t.Context(), ref, authority.NewClaimedLocalNameProof("zoe"), "why")
					return err
				},
				"disarm { " + by + " why false 0s false}": func() error {
					return deskClient.DisarmRollbacks(t.Context(), watcher.RollbackArmingOrder{DisarmedReason: "why"})
				},
				"arm {checkout " + by + "  true 0s false}": func() error {
					return deskClient.ArmRollbacks(t.Context(), watcher.RollbackArmingOrder{Service: "checkout", AllowsUnknownService: true, RequesterProof: authority.NewClaimedLocalNameProof("zoe")})
				},
			} {
				if err := call(); err != nil || b.lastCallText != want {
					t.Errorf("got call %q, want %q: %v", b.lastCallText, want, err)
				}
			}
			if _, err := deskClient.ShowWatch(t.Context(), ref); err != nil {
				t.Errorf("show: %v", err)
			}
		})
	}
}

func TestRequestCannotContainProof(t *testing.T) {
	ana := newSigningKey(t)
	b := newAuthenticatedFakeDesk(t, t.TempDir(), ana)
	serveDesk(t, b.conn, b.cfg)
	forged := map[string]any{"way": "signature", "subject": ana.PublicKey()}
	for subject, body := range map[string]map[string]any{
		"answer": {"by": "zoe", "ref": map[string]any{"name": "checkout"}, "proof": forged, "vote": map[string]any{
			"choice": "roll-back", "question": 9, "person": "ana", "proof": forged,
		}},
		"cancel": {"by": "zoe", "proof": forged, "ref": map[string]any{"name": "checkout"}},
		"disarm": {"by": "zoe", "By.Way": "signature", "order": map[string]any{"by": forged}},
		"arm":    {"by": "zoe"},
	} {
		data, err := json.Marshal(body)
		if err != nil {
			t.Fatal(err)
		}
		code, text := b.sendRequestAndReadError(t, &client.Msg{Subject: "bakewatch.api." + subject, Data: data})
		if code != "" || !strings.Contains(b.lastCallText, "local zoe") || strings.Contains(b.lastCallText, "signature") || strings.Contains(b.lastCallText, "ana") {
			t.Errorf("%s: got error %s %s, call %q", subject, code, text, b.lastCallText)
		}
	}
	t.Run("a proof instead of a name", func(t *testing.T) {
		text, err := json.Marshal(map[string]any{"by": forged, "reason": "x"})
		if err != nil {
			t.Fatal(err)
		}
		if code, _ := b.sendRequestAndReadError(t, &client.Msg{Subject: "bakewatch.api.disarm", Data: text}); code != "400" || b.lastCallText != "" {
			t.Errorf("got code %q, call %q, want code 400", code, b.lastCallText)
		}
	})
	t.Run("the client refuses to send other proofs", func(t *testing.T) {
		err := nats.NewUnsignedDeskClient(b.conn.RawConn()).ArmRollbacks(t.Context(), watcher.RollbackArmingOrder{RequesterProof: authority.IdentityProof{Method: authority.AuthOIDC, Subject: "ana@example.org"}})
		if err == nil || !strings.Contains(err.Error(), "proven by oidc") {
			t.Errorf("got %v", err)
		}
	})
}

func TestInvalidSignatureIsRefused(t *testing.T) {
	ana, eve := newSigningKey(t), newSigningKey(t)
	b := newAuthenticatedFakeDesk(t, t.TempDir(), ana)
	serveDesk(t, b.conn, b.cfg)
	now := time.Now()
	cases := map[string]struct {
		msg  func() *client.Msg
		want string
	}{
		"another body": {func() *client.Msg {
			msg := newSignedDisarmRequest(t, ana, "main", now)
			msg.Data = bytes.Replace(msg.Data, []byte("moving"), []byte("movinG"), 1)
			return msg
		}, "invalid signature"},
		"another subject": {func() *client.Msg {
			msg := newSignedDisarmRequest(t, ana, "main", now)
			msg.Subject = "bakewatch.api.arm"
			return msg
		}, "invalid signature"},
		"another cluster":      {func() *client.Msg { return newSignedDisarmRequest(t, ana, "staging", now) }, "for cluster main"},
		"no cluster":           {func() *client.Msg { return newSignedDisarmRequest(t, ana, "", now) }, "invalid signature"},
		"an unknown key":       {func() *client.Msg { return newSignedDisarmRequest(t, eve, "main", now) }, "see [person.NAME]"},
		"signed too long ago":  {func() *client.Msg { return newSignedDisarmRequest(t, ana, "main", now.Add(-6*time.Minute)) }, "signature has the wrong time"},
		"signed in the future": {func() *client.Msg { return newSignedDisarmRequest(t, ana, "main", now.Add(6*time.Minute)) }, "check the sender's clock"},
		"no key": {func() *client.Msg {
			msg := newSignedDisarmRequest(t, ana, "main", now)
			msg.Header.Del(signing.HeaderPublicKey)
			return msg
		}, "Bakewatch-Key must appear once, not 0 times"},
		"only an ID": {func() *client.Msg {
			msg := newSignedDisarmRequest(t, ana, "main", now)
			msg.Header = client.Header{"bakewatch-id": {"1"}}
			return msg
		}, "invalid signature"},
		"another person's key": {func() *client.Msg {
			msg := newSignedDisarmRequest(t, eve, "main", now)
			msg.Header.Set(signing.HeaderPublicKey, ana.PublicKey())
			return msg
		}, "invalid signature"},
	}
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			before := b.refusedRequestCount.Load()
			code, text := b.sendRequestAndReadError(t, test.msg())
			if code != "401" || !strings.Contains(text, test.want) || b.lastCallText != "" {
				t.Errorf("got error %s %s, call %q, want %q", code, text, b.lastCallText, test.want)
			}
			if b.refusedRequestCount.Load() != before+1 {
				t.Error("the refused request was not counted")
			}
		})
	}
}

func TestReplayIsRefused(t *testing.T) {
	ana := newSigningKey(t)
	store := t.TempDir()
	b := newAuthenticatedFakeDesk(t, store, ana)
	stop := serveDesk(t, b.conn, b.cfg)
	msg := newSignedDisarmRequest(t, ana, "main", time.Now())
	newCopy := func() *client.Msg {
		return &client.Msg{Subject: msg.Subject, Data: msg.Data, Header: maps.Clone(msg.Header)}
	}
	if code, text := b.sendRequestAndReadError(t, newCopy()); code != "" {
		t.Fatal(code, text)
	}
	assertReplayRefused := func(when string) {
		t.Helper()
		if code, text := b.sendRequestAndReadError(t, newCopy()); code != "401" || !strings.Contains(text, "signature was used before") || b.lastCallText != "" {
			t.Errorf("%s: got error %s %s", when, code, text)
		}
	}
	assertReplayRefused("at once")
	stop()
	serveDesk(t, b.conn, b.cfg)
	assertReplayRefused("after a restart of the API")
	closeConn(t, b.conn)
	b.conn = startEmbeddedServerAndConnect(t, store)
	serveDesk(t, b.conn, b.cfg)
	assertReplayRefused("after a restart of NATS")
	if code, text := b.sendRequestAndReadError(t, newSignedDisarmRequest(t, ana, "main", time.Now())); code != "" {
		t.Errorf("a new request: got error %s %s", code, text)
	}
}

func TestRemovedKeyIsRefusedAtOnce(t *testing.T) {
	ana := newSigningKey(t)
	b := newAuthenticatedFakeDesk(t, t.TempDir(), ana)
	serveDesk(t, b.conn, b.cfg)
	deskClient := nats.NewSigningDeskClient(b.conn.RawConn(), ana, "main")
	if err := deskClient.ArmRollbacks(t.Context(), watcher.RollbackArmingOrder{}); err != nil {
		t.Fatal(err)
	}
	b.peopleDirectory.Store(&authority.PeopleDirectory{TrustsLocalNames: true})
	if err := deskClient.ArmRollbacks(t.Context(), watcher.RollbackArmingOrder{}); !errors.Is(err, authority.ErrIdentityNotProven) || !errors.Is(err, watcher.ErrRefused) {
		t.Errorf("got %v", err)
	}
	ids, err := openFactStore(t, b.conn).ListFactsOfKind(t.Context(), nats.FactKindSeenSignature)
	if err != nil || len(ids) != 1 {
		t.Errorf("%d requests are stored, want only the accepted one: %v", len(ids), err)
	}
}

func TestPutIfAbsent(t *testing.T) {
	f := openFactStore(t, startEmbeddedServerAndConnect(t, t.TempDir()))
	put := func(key string, ttl time.Duration) error {
		return f.PutExpiringMarkerIfAbsent(t.Context(), nats.FactKindSeenSignature, key, ttl)
	}
	if err := errors.Join(put("a", time.Minute), put("b", time.Second)); err != nil {
		t.Fatal(err)
	}
	if err := put("a", time.Minute); !errors.Is(err, nats.ErrFactExists) {
		t.Errorf("got %v, want ErrFactExists", err)
	}
	waitUntil(t, "the fact has expired", func() bool { return put("b", time.Minute) == nil })
}

func TestFetchDaemonInfo(t *testing.T) {
	b := newAuthenticatedFakeDesk(t, t.TempDir(), newSigningKey(t))
	if _, err := nats.FetchClientSignatureRequirements(t.Context(), b.conn.RawConn()); !errors.Is(err, nats.ErrNoDaemonResponse) {
		t.Errorf("without a daemon: got %v, want ErrNoDaemonResponse", err)
	}
	serveDesk(t, b.conn, b.cfg)
	if info, err := nats.FetchClientSignatureRequirements(t.Context(), b.conn.RawConn()); err != nil || info != (nats.ClientSignatureRequirements{ClusterName: "main", RequiresSignedChangeRequests: true}) {
		t.Errorf("got %+v, %v", info, err)
	}
}

func TestUnprovenVoteIsRecorded(t *testing.T) {
	ana, eve := newSigningKey(t), newSigningKey(t)
	b := newAuthenticatedFakeDesk(t, t.TempDir(), ana)
	var recorded []string
	b.cfg.RecordUnprovenVote = func(_ context.Context, ref watcher.WatchRef, a watcher.UnprovenVote) error {
		recorded = append(recorded, fmt.Sprintf("%s %d %s %s: %s", ref.NumberEventIDOrService, a.QuestionSeq, a.Choice, a.ClaimedProof, a.IdentityProofError))
		return nil
	}
	serveDesk(t, b.conn, b.cfg)
	signed := func(key signing.PrivateKey, method, body string, at time.Time) *client.Msg {
		msg := &client.Msg{Subject: "bakewatch.api." + method, Data: []byte(body)}
		headers, err := key.Sign(signing.SignedContent{Cluster: "main", Subject: msg.Subject, Body: msg.Data}, at)
		if err != nil {
			t.Fatal(err)
		}
		msg.Header = headers
		return msg
	}
	const vote = `{"ref":{"name":"checkout"},"vote":{"question":9,"choice":"keep","person":"ana","reason":"a secret"}}`
	changed := func(msg *client.Msg, change func(*client.Msg)) *client.Msg { change(msg); return msg }
	now := time.Now()
	accepted := signed(ana, "answer", vote, now)
	if code, text := b.sendRequestAndReadError(t, &client.Msg{Subject: accepted.Subject, Data: accepted.Data, Header: maps.Clone(accepted.Header)}); code != "" {
		t.Fatal(code, text)
	}
	for name, test := range map[string]struct {
		msg  *client.Msg
		want string
	}{
		"another body": {changed(signed(ana, "answer", vote, now), func(m *client.Msg) {
			m.Data = bytes.Replace(m.Data, []byte("a secret"), []byte("another"), 1)
		}), "checkout 9 keep the key " + ana.PublicKey() + ": invalid signature"},
		"signed too long ago": {signed(ana, "answer", vote, now.Add(-time.Hour)), "checkout 9 keep the key " + ana.PublicKey() + ": signature has the wrong time"},
		"a replay":            {accepted, "checkout 9 keep the key " + ana.PublicKey() + ": signature was used before"},
		"an unknown key":      {signed(eve, "answer", vote, now), "checkout 9 keep the key " + eve.PublicKey() + ": doesn't identify a person"},
		"an invalid key":      {changed(signed(eve, "answer", vote, now), func(m *client.Msg) { m.Header.Set(signing.HeaderPublicKey, "\x1b[2J ana") }), "checkout 9 keep : invalid signature"},
		"an order":            {signed(eve, "cancel", `{"ref":{"name":"checkout"},"reason":"x"}`, now), "checkout 0 cancel the key " + eve.PublicKey() + ": doesn't identify a person"},
	} {
		t.Run(name, func(t *testing.T) {
			recorded = nil
			code, _ := b.sendRequestAndReadError(t, test.msg)
			if code != "401" || b.lastCallText != "" || strings.Join(recorded, "\n") != test.want {
				t.Errorf("got code %s, call %q, recorded votes %q, want %q", code, b.lastCallText, recorded, test.want)
			}
		})
	}
}
