package httpapi_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/BurntSushi/toml"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/httpapi"
)

const recordedToken = "bakewatch:s3cret-t0ken"

// recording is a file in testdata: see "Adding a recipe for an HTTP API" in integrations/README.md.
type recording struct {
	Authorization string
	Parameters    map[string]any
	Flag          string
	Cases         []recordedCase `toml:"case"`
}

type recordedCase struct {
	Name, Action, Want string
	Job                *actions.Job
	Calls              []recordedCall `toml:"call"`
}

type recordedCall struct {
	Request, Body, Response string
	Headers                 map[string]string
	Status                  int
	ResponseHeaders         map[string]string `toml:"response_headers"`
}

func TestEveryRecipeFitsItsRecordedAnswers(t *testing.T) {
	for _, name := range httpapi.RecipeName("").ValidValues() {
		var r recording
		if meta, err := toml.DecodeFile(filepath.Join("testdata", name+".toml"), &r); err != nil || len(meta.Undecoded()) > 0 {
			t.Fatalf("the recorded answers of %s: %v; unknown keys: %v", name, err, meta.Undecoded())
		}
		if !slices.ContainsFunc(r.Cases, func(c recordedCase) bool { return c.Action == "" && c.Want == "done" }) {
			t.Errorf("%s has no recorded rollback that works", name)
		}
		for _, c := range r.Cases {
			t.Run(name+"/"+c.Name, func(t *testing.T) {
				t.Parallel()
				subject := sampleRollbackSubject
				if r.Flag != "" {
					subject.FeatureFlag, subject.FromVersion, subject.TargetVersion = r.Flag, "on", "off"
				}
				address := startReplayingServer(t, r.Authorization, c.Calls)
				executor := newHTTPExecutor(t, decodeOptions(t, address, fmt.Sprintf("recipe = %q", name)), r.Parameters, subject)
				var job actions.Job
				executor.(actions.JobStarter).ReportJobTo(func(_ context.Context, known actions.Job) error { job = known; return nil })
				got := strings.ReplaceAll(runAction(t, executor, c.Action), address, "$URL")
				if c.Job != nil && job != *c.Job {
					t.Errorf("the job is %+v, want %+v", job, *c.Job)
				}
				if !regexp.MustCompile("^" + c.Want).MatchString(got) {
					t.Errorf("got %q, want %q", got, c.Want)
				}
			})
		}
	}
}

// startReplayingServer expects exactly these calls, in this order.
func startReplayingServer(t *testing.T, authorization string, calls []recordedCall) string {
	var count atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call := recordedCall{Request: "no more calls", Status: http.StatusBadRequest}
		if n := int(count.Add(1)); n <= len(calls) {
			call = calls[n-1]
		}
		if got := r.Method + " " + r.RequestURI; got != call.Request && r.Method != call.Request || r.Header.Get("Authorization") != authorization {
			t.Errorf("got %s with %q, want %s", got, r.Header.Get("Authorization"), call.Request)
		}
		var got, want any
		if json.NewDecoder(r.Body).Decode(&got); call.Body != "" && (json.Unmarshal([]byte(call.Body), &want) != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("got the body %v, want %s", got, call.Body)
		}
		for name, want := range call.Headers {
			if got := r.Header.Get(name); got != want {
				t.Errorf("%s is %q, want %q", name, got, want)
			}
		}
		for name, value := range call.ResponseHeaders {
			w.Header().Set(name, value)
		}
		w.WriteHeader(cmp.Or(call.Status, http.StatusOK))
		io.WriteString(w, strings.ReplaceAll(call.Response, "$URL", "http://"+r.Host))
	}))
	t.Cleanup(func() {
		if server.Close(); int(count.Load()) != len(calls) {
			t.Errorf("%d calls, want %d", count.Load(), len(calls))
		}
	})
	return server.URL
}

// runAction returns the live version, "done", or the error after its class.
func runAction(t *testing.T, executor actions.Executor, action string) string {
	var version string
	var err error
	switch action {
	case "live":
		version, err = executor.LiveVersion(t.Context())
	case "check":
		err = executor.(actions.RollbackChecker).CheckRollback(t.Context())
	default:
		err = executor.Rollback(t.Context(), "key-1")
	}
	if err == nil {
		return cmp.Or(version, "done")
	}
	classes := map[actions.ErrorClass]string{actions.ErrorClassPermanent: "failed", actions.ErrorClassSafeToRetry: "retry", actions.ErrorClassOutcomeUnknown: "unknown"}
	return classes[actions.ClassifyError(err)] + ": " + err.Error()
}

func decodeOptions(t *testing.T, address, text string) *httpapi.ExecutorOptions {
	t.Helper()
	options := httpapi.NewExecutorKind().NewDefaultOptions().(*httpapi.ExecutorOptions)
	options.URL, options.TokenFile = address, filepath.Join(t.TempDir(), "token")
	if err := errors.Join(toml.Unmarshal([]byte(text), options), os.WriteFile(options.TokenFile, []byte(recordedToken), 0o600)); err != nil {
		t.Fatal(err)
	}
	return options
}

func newHTTPExecutor(t *testing.T, options *httpapi.ExecutorOptions, parameters map[string]any, subject actions.RollbackSubject) actions.Executor {
	t.Helper()
	factory, err := options.BuildExecutorFactory("tool", nil)
	if err := errors.Join(options.Check(), err); err != nil {
		t.Fatal(err)
	}
	executor, err := factory.NewExecutor(map[string]any{"parameters": parameters}, subject)
	if err != nil {
		t.Fatal(err)
	}
	return executor
}
