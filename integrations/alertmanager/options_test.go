package alertmanager_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/alertmanager"
	"github.com/bakewatch/bakewatch/rules"
)

func newOptions(url string) *alertmanager.Options {
	o := alertmanager.NewChannelKind().NewDefaultOptions().(*alertmanager.Options)
	o.URL = url
	return o
}

// newMessage returns a message about watch 12.
func newMessage(level actions.MessageLevel, attention actions.AttentionState, minutesAgo int) actions.Message {
	return actions.Message{
		Topic: "ruled", Level: level, IncidentState: attention, Title: "checkout?", Service: "checkout", Environment: "production", Version: "2.4.0",
		Cluster: "main", Watch: "12", At: time.Now().Add(-time.Duration(minutesAgo) * time.Minute),
	}
}

func TestErrorsAreClassified(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		body   string
		want   actions.ErrorClass
		says   string
	}{
		"login page of a proxy": {200, "<html>log in</html>", actions.ErrorClassSafeToRetry, "not from Alertmanager"},
		"unexpected status":     {204, "", actions.ErrorClassSafeToRetry, "not from Alertmanager"},
		"wrong path":            {404, "404 page not found", actions.ErrorClassPermanent, "path prefix"},
		"wrong password":        {401, "", actions.ErrorClassPermanent, "401"},
		"invalid alert":         {400, `"invalid label set"`, actions.ErrorClassPermanent, "invalid label set"},
		"internal error":        {500, "", actions.ErrorClassSafeToRetry, "500"},
	} {
		t.Run(name, func(t *testing.T) {
			web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(c.status)
				_, _ = io.WriteString(w, c.body)
			}))
			defer web.Close()
			notifier, err := newOptions(web.URL).NewNotifier("alerts", slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			_, err = notifier.Notify(t.Context(), "k", newMessage(actions.LevelUrgent, actions.AttentionNeeded, 0))
			if err == nil || actions.ClassifyError(err) != c.want || !strings.Contains(err.Error(), c.says) {
				t.Errorf("class %d: %v", actions.ClassifyError(err), err)
			}
		})
	}
}

func TestOptionsAreChecked(t *testing.T) {
	for says, change := range map[string]func(*alertmanager.Options){
		"url: missing":                                    func(o *alertmanager.Options) { o.URL = "" },
		"url: must not contain /api/":                     func(o *alertmanager.Options) { o.URL = "http://am:9093/api/v2/alerts" },
		"url: must not have a query":                      func(o *alertmanager.Options) { o.URL = "http://am:9093?x=1" },
		"url: the URL must begin":                         func(o *alertmanager.Options) { o.URL = "am:9093" },
		"ends_after: must be at least":                    func(o *alertmanager.Options) { o.AutoResolveAfter = 0 },
		"labels.severity: this label is set by Bakewatch": func(o *alertmanager.Options) { o.ExtraLabels = map[string]string{"severity": "x"} },
		`"a-b" is not a label name`:                       func(o *alertmanager.Options) { o.ExtraLabels = map[string]string{"a-b": "x"} },
		"password_file: missing":                          func(o *alertmanager.Options) { o.Username = "x" },
		"username: missing":                               func(o *alertmanager.Options) { o.PasswordEnv = "X" },
		"username: can't be combined with a token":        func(o *alertmanager.Options) { o.Username, o.PasswordEnv, o.TokenEnv = "x", "X", "Y" },
		"timeout: ":                                       func(o *alertmanager.Options) { o.Timeout = rules.Duration(time.Hour) },
	} {
		o := newOptions("http://am:9093")
		change(o)
		if err := o.Check(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("want %q: %v", says, err)
		}
	}
	t.Setenv("TOKEN", "a-bearer-token")
	o := newOptions("http://am:9093")
	o.TokenEnv = "TOKEN"
	if _, err := o.NewNotifier("alerts", slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "use https") || strings.Contains(err.Error(), "a-bearer") {
		t.Errorf("unencrypted token: %v", err)
	}
}
