package configs_test

import (
	"strings"
	"testing"
)

func TestCheckNamesOpenAccessAndImpossibleRights(t *testing.T) {
	const source, public, external = "[events.ci]\ntoken_env = 'PATH'\n", "[http]\nlisten = ':9595'\n", "[nats]\nurl = 'nats://nats:4222'\n"
	for text, want := range map[string]string{
		source + "path = '/events'":                                   "ready works without it",
		source + "path = '/events'\n[http]\nguard_ready = false":      "",
		source + "may = ['read']\nold_secret_env = 'HOME'":            "",
		source + "may = []":                                           "at least one right",
		source + "may = ['vote']":                                     "vote",
		source + "may = ['read']\npath = '/events/a'\nsubject = 'cd'": "only limits HTTP",
		"[events.ci]\nmay = ['announce']":                             "needs a secret",
		"[events.ci]\nold_secret_env = 'PATH'":                        "needs a secret",
		"[events.ci]\nmay = ['read']\nsecret_env = 'PATH'":            "needs a token",
		public:                          "can read all watches",
		public + "require_login = true": "",
		public + "believe_local = true": "vote under any name",
		"[http]\nexternal_url = 'https://bakewatch.example.com'": "can read all watches",
		"[http]\nexternal_url = 'http://[::1]:9595'":             "",
		external:                               "vote under any name",
		external + "[trust]\nrequired = false": "vote under any name",
		external + source + "[trust]\nrequired = true":            "",
		external + "nkey_file = 'key'\n[trust]\nrequired = false": "",
	} {
		_, problems := loadDaemonConfig(t, "plans = ['*.toml']\n[prometheus.main]\nurl = 'http://127.0.0.1:9090'\n"+text+"\n")
		if want == "" && len(problems) > 0 || !strings.Contains(problems.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, problems, want)
		}
	}
}
