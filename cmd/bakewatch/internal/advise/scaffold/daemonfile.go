package scaffold

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// PasswordVariable is where a new daemon's file expects the password of its Prometheus.
const PasswordVariable = "PROMETHEUS_PASSWORD"

// PrometheusAddress is a URL with its credentials taken out.
type PrometheusAddress struct{ URL, Username, Password string }

// ParsePrometheusAddress refuses what may be a secret but has no safe place in a file. Errors never repeat the text.
func ParsePrometheusAddress(text string) (PrometheusAddress, error) {
	parsed, err := url.Parse(text)
	if err != nil || parsed.Host == "" || parsed.Scheme != "http" && parsed.Scheme != "https" {
		return PrometheusAddress{}, errors.New("write an address like http://prometheus:9090")
	}
	a := PrometheusAddress{Username: parsed.User.Username()}
	a.Password, _ = parsed.User.Password()
	if parsed.RawQuery != "" || parsed.Fragment != "" || (a.Username == "") != (a.Password == "") {
		return PrometheusAddress{}, errors.New("write the address without parameters, and with both user and password or neither; tokens belong in [prometheus.NAME] of the config file")
	}
	parsed.User = nil
	a.URL = strings.TrimSuffix(parsed.String(), "/")
	return a, nil
}

// RenderDaemonFile returns the least that check and replay need.
func RenderDaemonFile(a PrometheusAddress) string {
	settings := []setting{{key: "url", value: quoteTOML(a.URL)}}
	if a.Username != "" {
		settings = append(settings, setting{key: "basic_auth", value: fmt.Sprintf("{ username = %s, password_env = %q }", quoteTOML(a.Username), PasswordVariable)})
	}
	return "#:schema ./" + daemonSchemaFile + "\n" +
		"# From bakewatch init. Messages go to the daemon's log until you add a [channel.NAME] and [notify].\n" +
		formatSettings([]setting{{key: "plans", value: `["plans/**/*.toml"]`}}) + "\n" +
		"[prometheus.main]\n" + formatSettings(settings) + `
# To roll back, uncomment this. The command must deploy version $BAKEWATCH_TO of $BAKEWATCH_SERVICE in $BAKEWATCH_ENVIRONMENT.
# If your metrics have no version label, add live = ["./live.sh"], a command that prints the running version.
# [executor.deployer]
# use     = "exec"
# command = ["./rollback.sh"]

# To answer a page from a phone, uncomment this with your address and names. A plan asks with authority = [{ decide = "ask" }].
# In web.yml, write basic_auth_users: {ana: HASH, ben: HASH}. htpasswd -nBC 10 ana asks for her password, and prints ana:HASH.
# [http]
# external_url    = "https://bakewatch.example.com"  # pages link here: your HTTPS proxy to 127.0.0.1:9595
# trusted_proxies = ["127.0.0.1/32"]
# web_config_file = "web.yml"
# [person]
# ana.basic = "ana"
# ben.basic = "ben"
# [group.oncall]
# people = ["ana", "ben"]
`
}

// AdviseOnConnection says what to do if the survey got no answer.
func (f Folder) AdviseOnConnection(err error) string {
	table := fmt.Sprintf("[prometheus.%s] in %s", f.PrometheusName, f.Daemon.FilePath)
	if text := err.Error(); strings.Contains(text, "status 401") || strings.Contains(text, "status 403") {
		return "It needs a valid login: use an address like https://USER:PASSWORD@HOST, or put its url and a token or cloud login under " + table
	}
	return "Check the address. TLS, logins and a longer timeout go under " + table
}
