package remote_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/watcher"
)

const token = "the-secret-token"

var checkout = watcher.WatchRef{NumberEventIDOrService: "checkout"}

func respond(status int, mediaType, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType)
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func respondWithJSON(body string) http.HandlerFunc {
	return respond(http.StatusOK, "application/json", body)
}

func respondWithProblem(status int, code web.ProblemCode, detail string) http.HandlerFunc {
	body, _ := json.Marshal(web.Problem{Status: status, Code: code, Detail: detail, Hint: "See /api/v1/openapi.json."})
	return respond(status, "application/problem+json", string(body))
}

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// connect returns ana's client. The server gives the answers in order, repeats the last, and records the requests.
func connect(t *testing.T, answers ...http.HandlerFunc) (*remote.Client, chan string) {
	t.Helper()
	requests := make(chan string, 100)
	var count atomic.Int64
	address := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/prefix/api/v1/caller" {
			respondWithJSON(`{"api":"bakewatch","person":"ana","events_path":"/events"}`)(w, r)
			return
		}
		requests <- r.URL.RequestURI()
		answers[min(int(count.Add(1)), len(answers))-1](w, r)
	})
	client, err := remote.Connect(t.Context(), remote.Config{URL: address + "/prefix/", Token: outbound.NewSecret(token)})
	if err != nil {
		t.Fatal(err)
	}
	return client, requests
}

func expectFailure(t *testing.T, err error, kind remote.Kind, text string) {
	t.Helper()
	failure, ok := errors.AsType[*remote.Error](err)
	if !ok {
		t.Fatalf("got %v", err)
	}
	said := failure.Error() + " " + failure.Hint
	if failure.Kind != kind || !strings.Contains(said, text) {
		t.Errorf("got kind %d: %s\nwant kind %d: %s", failure.Kind, said, kind, text)
	}
	if strings.Contains(said, token) || strings.ContainsFunc(said, printable.IsUnsafe) || len(said) > 5000 {
		t.Errorf("a secret, a control character or too much: %.300q", said)
	}
}

func TestOnlyAnOutageCountsAsUnavailable(t *testing.T) {
	endless := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		for spaces := []byte(strings.Repeat(" ", 1<<20)); ; {
			if _, err := w.Write(spaces); err != nil {
				return
			}
		}
	}
	for name, test := range map[string]struct {
		answer http.HandlerFunc
		kind   remote.Kind
		text   string
	}{
		"a proxy's 502":         {respond(502, "text/html", "<h1>Bad Gateway</h1>"), remote.Unavailable, "status 502 Bad Gateway"},
		"a closed connection":   {hangUp, remote.Unavailable, "no answer from"},
		"a standby":             {respondWithProblem(503, web.CodeStandby, "ask b"), remote.Unavailable, "ask b"},
		"another partition":     {respondWithProblem(503, web.CodeOtherPartition, "ask eu"), remote.Misconfigured, "its own URL"},
		"a login page":          {respond(200, "text/html", "<form>"), remote.Misconfigured, "a web page with status 200"},
		"a hotel's login":       {respond(511, "text/html", "<form>"), remote.Misconfigured, "status 511"},
		"a wrong prefix":        {http.NotFound, remote.Misconfigured, "404 page not found"},
		"a wrong token":         {respondWithProblem(401, web.CodeNotLoggedIn, "no"), remote.Misconfigured, "doesn't accept the token"},
		"the password check":    {respond(401, "text/plain", "Unauthorized"), remote.Misconfigured, "doesn't accept the token"},
		"an unknown host name":  {respond(421, "text/plain", "add it to allowed_hosts"), remote.Misconfigured, "allowed_hosts"},
		"a newer flag":          {respondWithProblem(400, web.CodeInvalid, `json: unknown field "choose"`), remote.Misconfigured, "older than this command"},
		"another program":       {respondWithJSON(`{"status":"ok"}`), remote.Misconfigured, "JSON of another program"},
		"broken JSON":           {respondWithJSON(`{"api":`), remote.Misconfigured, "can't read"},
		"an endless answer":     {endless, remote.Misconfigured, "more than 64 MiB"},
		"escapes and the token": {respond(400, "text/plain", "\x1b[2J\u202e\xff\n"+token+strings.Repeat("x", 1<<20)), remote.Misconfigured, "[redacted]"},
		"a huge problem":        {respondWithProblem(422, web.CodeRefused, "\x1b]0;"+token+strings.Repeat("x", 50_000)), remote.Answered, "[redacted]"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := remote.Connect(t.Context(), remote.Config{URL: serve(t, test.answer), Token: outbound.NewSecret(token)})
			expectFailure(t, err, test.kind, test.text)
		})
	}
}

func TestWrongTLSIsNoOutage(t *testing.T) {
	server := httptest.NewUnstartedServer(respondWithJSON(`{"api":"bakewatch"}`))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	ca := writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	if _, err := remote.Connect(t.Context(), remote.Config{URL: server.URL, CAFile: ca}); err != nil {
		t.Error(err)
	}
	for text, cfg := range map[string]remote.Config{
		"for a private CA":    {URL: server.URL},
		"no certificate":      {URL: server.URL, CAFile: writeFile(t, "empty")},
		"status 400":          {URL: strings.Replace(server.URL, "https", "http", 1)},
		"HTTP response":       {URL: strings.Replace(serve(t, http.NotFound), "http", "https", 1)},
		"invalid port":        {URL: "http://127.0.0.1:95950"},
		"isn't the partition": {URL: server.URL, CAFile: ca, Partition: "eu"},
	} {
		_, err := remote.Connect(t.Context(), cfg)
		expectFailure(t, err, remote.Misconfigured, text)
	}
}

func TestNoRedirectIsFollowed(t *testing.T) {
	elsewhere := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") })
	for _, status := range []int{301, 302, 303, 307, 308} {
		address := serve(t, http.RedirectHandler(elsewhere+"/login?next="+token, status).ServeHTTP)
		_, err := remote.Connect(t.Context(), remote.Config{URL: address, Token: outbound.NewSecret(token)})
		expectFailure(t, err, remote.Misconfigured, "redirects to "+elsewhere+",")
	}
}

func TestAnOrderThatMayHaveBeenTakenIsNotSentAgain(t *testing.T) {
	for name, lost := range map[string]http.HandlerFunc{
		"a closed connection": hangUp,
		"a proxy's timeout":   respond(504, "text/html", ""),
		"a daemon that stops": respondWithProblem(503, "unavailable", "this replica is not active"),
		"half an answer":      respondWithJSON(`{"id":`),
	} {
		t.Run(name, func(t *testing.T) {
			client, requests := connect(t, lost, respondWithJSON(`{}`))
			_, err := client.OpenRollbackQuestion(t.Context(), checkout, authority.IdentityProof{}, "broken")
			if len(requests) != 1 || !strings.Contains(fmt.Sprint(err), "the order may have been taken") {
				t.Errorf("%d requests: %v", len(requests), err)
			}
		})
	}
}

func TestWhatIsSafeIsSentAgain(t *testing.T) {
	client, requests := connect(t, respondWithProblem(503, web.CodeStandby, "ask b"), respondWithJSON(`{"watch":7}`))
	if view, err := client.CancelWatch(t.Context(), checkout, authority.IdentityProof{}, ""); err != nil || view.WatchSeq != 7 || len(requests) != 2 {
		t.Errorf("an order that a standby refused: %d requests, %v", len(requests), err)
	}
	client, requests = connect(t, hangUp, respond(202, "application/json", `{"event":{"id":"1"},"warning":"No plan."}`))
	if warning, err := client.Announce(t.Context(), []byte(`{}`)); err != nil || warning != "No plan." || len(requests) != 2 {
		t.Errorf("an event: %d requests, %q, %v", len(requests), warning, err)
	}
}

func TestAnIgnoredEventIsAnError(t *testing.T) {
	client, _ := connect(t, respondWithJSON(`{"status":200,"detail":"ignored: no deployment"}`))
	_, err := client.Announce(t.Context(), []byte(`{}`))
	expectFailure(t, err, remote.Misconfigured, "wasn't stored: ignored")
}

func TestNamesStayOnePartOfThePath(t *testing.T) {
	client, requests := connect(t, respondWithJSON(`{}`))
	for name, want := range map[string]string{"a?b#c": "a%3Fb%23c", "team/shop": "-?ref=team%2Fshop", "..": "-?ref=..", "-": "-?ref=-", "": "-?ref="} {
		if _, err := client.ShowWatch(t.Context(), watcher.WatchRef{NumberEventIDOrService: name}); err != nil {
			t.Fatal(err)
		}
		if got := <-requests; got != "/prefix/api/v1/watches/"+want {
			t.Errorf("%q: %s", name, got)
		}
	}
}

func TestFollowingGoesOnWhereItWas(t *testing.T) {
	client, requests := connect(t,
		respondWithJSON(`{"entries":[{"seq":4,"entry":{}}],"next":5,"more":true}`), hangUp, respondWithJSON(`{"entries":[{"seq":5,"entry":{}}],"next":6}`))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var seen []uint64
	err := client.FollowJournal(ctx, time.Time{}, remote.Reader{OnOutage: func(error) {}, OnEntry: func(e watcher.Entry) error {
		seen = append(seen, e.Seq)
		if len(seen) == 2 {
			stop()
		}
		return nil
	}})
	<-requests
	if second, third := <-requests, <-requests; err != nil || !slices.Equal(seen, []uint64{4, 5}) || second != third || !strings.HasSuffix(third, "from=5") {
		t.Errorf("%v, %v, %s, %s", err, seen, second, third)
	}
}

func TestAPartOfTheJournalIsNotTakenForAll(t *testing.T) {
	for end, want := range map[string]string{
		`{"end":{"intact":true}}`: "true <nil>", `{"end":{"intact":false}}`: "false <nil>",
		``: "false only a part", `{"end":{"inta`: "false only a part", `{"end":{"error":"NATS is down"}}`: "false NATS is down",
	} {
		client, _ := connect(t, respond(200, "application/x-ndjson", `{"seq":1,"entry":{}}`+"\n"+end))
		isIntact, err := client.ReadJournal(t.Context(), remote.Reader{OnEntry: func(watcher.Entry) error { return nil }})
		if got := fmt.Sprint(isIntact, err); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", end, got, want)
		}
	}
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestSecretsComeFromTheEnvironmentOrAFile(t *testing.T) {
	type env = map[string]string
	file, address := writeFile(t, "\ufeff"+token+"\r\n"), "https://bakewatch.example.com"
	for name, test := range map[string]struct {
		flags   remote.Flags
		env     env
		failure string
	}{
		"a variable":           {env: env{"BAKEWATCH_TOKEN": token + "\n"}},
		"a file from Windows":  {env: env{"BAKEWATCH_TOKEN_FILE": file}},
		"the flag wins":        {flags: remote.Flags{TokenFile: file}, env: env{"BAKEWATCH_TOKEN": "other", "BAKEWATCH_USER": "ana"}},
		"a login":              {env: env{"BAKEWATCH_USER": "ana", "BAKEWATCH_PASSWORD_FILE": file}},
		"two tokens":           {env: env{"BAKEWATCH_TOKEN": token, "BAKEWATCH_TOKEN_FILE": file}, failure: "keep one"},
		"a token and a login":  {env: env{"BAKEWATCH_TOKEN": token, "BAKEWATCH_USER": "ana"}, failure: "keep one"},
		"half a login":         {env: env{"BAKEWATCH_USER": "ana"}, failure: "needs both"},
		"an empty file":        {flags: remote.Flags{TokenFile: writeFile(t, "\n")}, failure: "on one line"},
		"two lines":            {env: env{"BAKEWATCH_TOKEN": token + "\nX-Other: 1"}, failure: "on one line"},
		"a token for a file":   {flags: remote.Flags{TokenFile: token}, failure: "must name a file"},
		"a token in the URL":   {flags: remote.Flags{URL: "https://:" + token + "@example.com"}, failure: "no user, password"},
		"a token in the query": {flags: remote.Flags{URL: "https://example.com?token=" + token}, failure: "no user, password"},
		"no scheme":            {flags: remote.Flags{URL: "bakewatch:9595"}, failure: "must look like"},
	} {
		t.Run(name, func(t *testing.T) {
			if test.flags.URL == "" {
				test.flags.URL = address
			}
			cfg, err := remote.LoadConfig(test.flags, func(name string) string { return test.env[name] })
			switch said := fmt.Sprintf("%v %+v", err, cfg.Token); {
			case strings.Contains(said, token), !strings.Contains(said, test.failure):
				t.Errorf("got %s", said)
			case test.failure == "" && (err != nil || cfg.Token.Reveal()+cfg.Password.Reveal() != token):
				t.Errorf("got %v, and another secret", err)
			}
		})
	}
}
