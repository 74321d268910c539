package configs_test

import (
	"strings"
	"testing"
)

func TestCheckNamesOpenAccessAndImpossibleRights(t *testing.T) {
	const source, public, external = "[events.ci]\ntoken_env = 'PATH'\n", "[http]\nlisten = ':9595'\n", "[nats]\nurl = 'nats://nats:4222'\n"
	for text, want := range map[string]string{
		source + "path = '/events'":                                   "",
		source + "may = ['read']\nold_secret_env = 'HOME'":            "",
		source + "may = []":                                           "at least one right",
		source + "may = ['vote']":                                     "vote",
		source + "may = ['read']\npath = '/events/a'\nsubject = 'cd'": "only limits HTTP",
		"[events.ci]\nmay = ['announce']":                             "needs a secret",
		"[events.ci]\nold_secret_env = 'PATH'":                        "needs a secret",
		"[events.ci]\nmay = ['read']\nsecret_env = 'PATH'":            "needs a token",
		public:                                 "",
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

func TestAPublicDaemonBelievesNoLocalName(t *testing.T) {
	for settings, key := range map[string]string{
		"listen = ':9595'": "listen",
		"external_url = 'https://bakewatch.example.com'":             "external_url",
		"trusted_proxies = ['127.0.0.1/32']":                         "trusted_proxies",
		"allowed_hosts = ['bakewatch.example.com']":                  "allowed_hosts",
		"web_config_file = 'web.yml'":                                "web_config_file",
		"require_login = true":                                       "require_login",
		"external_url = 'http://localhost:9595'\n" + oidcSectionTOML: "oidc",

		"listen = 'localhost:9595'":          "",
		"external_url = 'http://[::1]:9595'": "",
		"require_login = false":              "",
		"[events.ci]\ntoken_env = 'PATH'":    "",
	} {
		_, problems := loadDaemonConfig(t, "plans = ['*.toml']\n[prometheus.main]\nurl = 'http://127.0.0.1:9090'\n[http]\nbelieve_local = true\n"+settings+"\n")
		if problems.HasErrors() != (key != "") || key != "" && !strings.Contains(problems.Error(), "because "+key+" makes this daemon public") {
			t.Errorf("%s: got %v, want an error about %q", settings, problems, key)
		}
	}
}
