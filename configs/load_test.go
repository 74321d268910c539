package configs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/configs"
)

func TestShippedExamplesLoad(t *testing.T) {
	d, problems := configs.LoadDaemonConfig("bakewatch.toml", newCatalogWithFakeIntegrations())
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	plans, problems := configs.LoadConfiguredPlans(d, newCatalogWithFakeIntegrations())
	if problems.HasErrors() {
		t.Fatal(problems)
	}
	files, err := filepath.Glob("plans/*.toml")
	if err != nil || len(plans) != len(files) {
		t.Errorf("%d plans of %d files", len(plans), len(files))
	}
	for _, file := range append(files, "bakewatch.toml") {
		text, err := os.ReadFile(file) //nolint:gosec // a shipped example
		if err != nil || !strings.HasPrefix(string(text), "#:schema ") {
			t.Errorf("%s does not begin with a #:schema line (%v)", file, err)
		}
	}
}

// writeFiles writes files and creates their folders.
func writeFiles(t *testing.T, folder string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// minimalDaemonTOML is the shortest valid daemon's file.
const minimalDaemonTOML = `
plans = ["plans/**/*.toml"]
[prometheus.main]
url = "http://127.0.0.1:9090"
`

// signedDaemonTOML requires signed events.
const (
	testPublicNKey   = "UAB2CB576PHBBPQ5ODORRZ2LYCMWPZGWGCN2KDK7DXOIMZASKUY3RLKK"
	signedDaemonTOML = minimalDaemonTOML + "[trust]\nrequired = true\n[trust.announcer.ci]\nnkeys = ['" + testPublicNKey + "']\nservices = ['checkout', 'shop-*', '*']\nenvironments = ['production']\n"
)

// [http.oidc] needs an external URL.
const (
	externalURLTOML = "[http]\nrequire_login = true\nexternal_url = 'https://bakewatch.example'\n"
	oidcSectionTOML = "[http.oidc]\nissuer = 'https://login.example'\n"
)

func TestLoadDaemonConfigProblems(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"no plans":                           {"[prometheus.main]\nurl = 'http://x'", "plans is required"},
		"invalid glob":                       {"plans = ['a[']\n[prometheus.main]\nurl = 'http://x'", `"a[" is not a valid glob`},
		"no Prometheus":                      {"plans = ['x']", "a Prometheus server is required"},
		"neither url nor embedded":           {"plans = ['x']\n[prometheus.main]", "url is required"},
		"both url and embedded":              {minimalDaemonTOML + "embedded = true\nscrape = ['x:1']", "url is only for remote servers"},
		"embedded without targets":           {"plans = ['x']\n[prometheus.main]\nembedded = true", "needs either scrape or scrape_file"},
		"embedded key of a remote server":    {minimalDaemonTOML + "retention = '1d'", "retention is only for the embedded server"},
		"max_bytes in gigabytes":             {"plans = ['x']\n[prometheus.main]\nembedded = true\nscrape = ['x:1']\nmax_bytes = 10", "max_bytes must be at least 67108864"},
		"negative max_bytes":                 {"plans = ['x']\n[prometheus.main]\nembedded = true\nscrape = ['x:1']\nmax_bytes = -1", "max_bytes must be at least 67108864"},
		"max_bytes of a remote server":       {minimalDaemonTOML + "max_bytes = 100000000", "max_bytes is only for the embedded server"},
		"zero queries per second":            {minimalDaemonTOML + "limits = { per_second = 0 }", "limits.per_second must be at least 1"},
		"URL without scheme":                 {"plans = ['x']\n[prometheus.main]\nurl = 'prometheus:9090'", "http or https address"},
		"password in a URL":                  {"plans = ['x']\n[prometheus.main]\nurl = 'http://u:hunter2@x'", "the URL must not contain a password"},
		"password in the file":               {minimalDaemonTOML + "basic_auth = { username = 'u', password = 'hunter2' }", "use password_file or password_env"},
		"token in the file":                  {minimalDaemonTOML + "[channel.c]\nuse = 'slack'\nurl_file = 'x'\ntoken = 'hunter2'", "token: secrets must not be in this file; use token_file or token_env"},
		"secret header of a channel":         {minimalDaemonTOML + "[channel.c]\nuse = 'webhook'\nurl_file = 'x'\nheaders = { Authorization = 'hunter2' }", "Authorization: secrets must not be in this file"},
		"secret in env":                      {minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = ['/x']\nenv = { API_TOKEN = 'hunter2' }", "API_TOKEN: secrets must not"},
		"secret with an unknown key":         {minimalDaemonTOML + "[nats]\npassword = 'hunter2'", "password: secrets must not"},
		"secret header of Prometheus":        {minimalDaemonTOML + "http_headers = { Authorization = { values = ['Bearer hunter2'] } }", `Authorization: secrets must not be in this file; use files or env`},
		"API key in a header":                {minimalDaemonTOML + "http_headers = { X-API-Key = { values = ['hunter2'] } }", "X-API-Key: secrets must not"},
		"token in a URL":                     {"plans = ['x']\n[prometheus.main]\nurl = 'http://x?token=hunter2'", "url: the URL must not contain a secret"},
		"secret URL":                         {minimalDaemonTOML + "[channel.c]\nuse = 'hidden'\nurl = 'https://hooks/hunter2'", `unknown key "url"; use url_file or url_env`},
		"key without _file":                  {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\ncreds = 'hunter2'", `unknown key "creds"; use creds_file`},
		"key without its prefix":             {minimalDaemonTOML + "headers = { X-A = { values = ['a'] } }", `did you mean "http_headers"?`},
		"command as a string":                {minimalDaemonTOML + "[executor.e]\nuse = 'exec'\ncommand = 'rollback.sh  now'", `write ["rollback.sh", "now"]`},
		"default that a template has":        {minimalDaemonTOML + "[defaults]\nauthority = [{ decide = 'ask' }]", `authority can't be a default; put it in a [template.NAME]`},
		"unknown default":                    {minimalDaemonTOML + "[defaults]\nfoo = 1", `defaults: unknown key "foo"`},
		"basic_auth and authorization":       {minimalDaemonTOML + "basic_auth = { username = 'u', password_env = 'P' }\nauthorization = { credentials_env = 'A' }", "only one of basic_auth, authorization, oauth2, sigv4, google_iam and azuread is allowed"},
		"password_env and password_file":     {minimalDaemonTOML + "basic_auth = { username = 'u', password_env = 'P', password_file = 'p' }", "set either password_file or password_env"},
		"target without port":                {"plans = ['x']\n[prometheus.main]\nembedded = true\nscrape = ['x:1', 'nohost']", `:4:18: prometheus "main": scrape: "nohost" is not host:port`},
		"target as a URL":                    {"plans = ['x']\n[prometheus.main]\nembedded = true\nscrape = ['http://x:80/metrics']", "is not host:port"},
		"target with an invalid port":        {"plans = ['x']\n[prometheus.main]\nembedded = true\nscrape = ['x:99999']", "is not host:port"},
		"certificate without key":            {minimalDaemonTOML + "tls_config = { cert_file = 'c' }", "cert_file and key_file need each other"},
		"unknown key":                        {minimalDaemonTOML + "[http]\nlisen = 'x:1'", `did you mean "listen"?`},
		"address without port":               {minimalDaemonTOML + "[http]\nlisten = '127.0.0.1'", "an address with a port"},
		"unknown kind of executor":           {minimalDaemonTOML + "[executor.e]\nuse = 'exce'", `did you mean "exec"?`},
		"executor without use":               {minimalDaemonTOML + "[executor.e]\ncommand = ['/x']", "use is required"},
		"error of the executor's options":    {minimalDaemonTOML + "[executor.e]\nuse = 'exec'", "command: is required"},
		"channel log of another kind":        {minimalDaemonTOML + "[channel.log]\nuse = 'slack'\nurl_file = 'x'", "Bakewatch's own log"},
		"unknown channel":                    {minimalDaemonTOML + "[notify]\npage = ['pager']", "there is no [channel.pager]"},
		"group without people":               {minimalDaemonTOML + "[group.oncall]\n", `group "oncall": people is required`},
		"signatures without announcers":      {minimalDaemonTOML + "[trust]\nrequired = true", "required = true needs an announcer"},
		"announcer without key":              {minimalDaemonTOML + "[trust.announcer.ci]\nservices = ['x']", `announcer "ci": nkeys is required`},
		"invalid key":                        {minimalDaemonTOML + "[trust.announcer.ci]\nservices = ['x']\nnkeys = ['UAB']", "this is not the public NKey of a user"},
		"secret key of an announcer":         {minimalDaemonTOML + "[trust.announcer.ci]\nservices = ['x']\nnkeys = ['SUhunter2']", "this is the secret key"},
		"key of an account":                  {minimalDaemonTOML + "[trust.announcer.ci]\nservices = ['x']\nnkeys = ['AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA']", "this is not the public NKey of a user"},
		"key of two announcers":              {signedDaemonTOML + "[trust.announcer.b]\nservices = ['x']\nnkeys = ['" + testPublicNKey + "']", `has the same key`},
		"announcer without services":         {minimalDaemonTOML + "[trust.announcer.ci]\nnkeys = ['" + testPublicNKey + "']", `announcer "ci": services is required`},
		"service with * in the middle":       {minimalDaemonTOML + "[trust.announcer.ci]\nnkeys = ['" + testPublicNKey + "']\nservices = ['x', 'a*b']", `"a*b" is not a valid name`},
		"environment with *":                 {minimalDaemonTOML + "[trust.announcer.ci]\nnkeys = ['" + testPublicNKey + "']\nservices = ['*']\nenvironments = ['*']", `environments: "*" is not a valid name`},
		"templates":                          {minimalDaemonTOML + "[template.x]\nextends = 'y'", `template "x": extends is not allowed in a template`},
		"profiles on all interfaces":         {minimalDaemonTOML + "[http]\npprof_listen = ':6060'", "pprof_listen must be a loopback address"},
		"profiles without a port":            {minimalDaemonTOML + "[http]\npprof_listen = '127.0.0.1'", "pprof_listen must be an address with a port"},
		"profiles on the dashboard's port":   {minimalDaemonTOML + "[http]\npprof_listen = 'localhost:9595'", "pprof_listen needs a port of its own"},
		"OIDC without issuer":                {minimalDaemonTOML + externalURLTOML + "[http.oidc]\n", "http.oidc: issuer: is required"},
		"OIDC with an unknown key":           {minimalDaemonTOML + externalURLTOML + oidcSectionTOML + "isuer = 'x'", "http.oidc: unknown key"},
		"OIDC secret in the file":            {minimalDaemonTOML + externalURLTOML + oidcSectionTOML + "client_secret = 'x'", "client_secret: secrets must not be in this file"},
		"OIDC without external_url":          {minimalDaemonTOML + oidcSectionTOML, "external_url is required in [http]"},
		"OIDC without https":                 {minimalDaemonTOML + "[http]\nexternal_url = 'http://bakewatch.example'\n" + oidcSectionTOML, "external_url must be https"},
		"credentials of an embedded NATS":    {minimalDaemonTOML + "[nats]\ncreds_file = 'x'", "creds_file is only for external clusters"},
		"store of an external NATS":          {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\nstore = 'x'", "store is only for the embedded server"},
		"partition of an embedded NATS":      {minimalDaemonTOML + "[nats]\npartitioned = true", "partitioned is only for external clusters"},
		"partition without a name":           {minimalDaemonTOML + "[nats]\nurl = 'nats://a'\npartitioned = true", "a partition needs its own name"},
		"replicas of an embedded NATS":       {minimalDaemonTOML + "[nats]\nreplicas = 3", "replicas is only for external clusters"},
		"NATS user without a password":       {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\nuser = 'u'", "need each other"},
		"two NATS logins":                    {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\ntoken_env = 'T'\ncreds_file = 'c'", "only one login"},
		"NATS domain with a dot":             {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\ndomain = 'a.b'", "one word"},
		"retention in minutes":               {minimalDaemonTOML + "[nats]\nretention = '90m'", "retention must be at least 30d"},
		"a day on an external NATS":          {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\nretention = '1d'", "retention must be at least 30d"},
		"max_bytes in another unit":          {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\nmax_bytes = 10", "at least 1048576"},
		"two clouds":                         {minimalDaemonTOML + "sigv4 = {}\ngoogle_iam = {}", "only one of"},
		"AWS key without its secret":         {minimalDaemonTOML + "sigv4 = { access_key = 'A' }", "source of the secret_key"},
		"AWS secret in the file":             {minimalDaemonTOML + "sigv4 = { secret_key = 'hunter2' }", "secrets must not"},
		"Azure without a method":             {minimalDaemonTOML + "azuread = {}", "exactly one of managed_identity"},
		"even number of replicas":            {minimalDaemonTOML + "[nats]\nurl = 'nats://x'\nreplicas = 2", "replicas must be 1, 3 or 5"},
		"NATS with an http URL":              {minimalDaemonTOML + "[nats]\nurl = 'http://x'", "url must be a list of NATS servers"},
		"preset for an unknown kind of rule": {minimalDaemonTOML + "[preset.p]\nrule.eror-rate = {}", `did you mean "error-rate"?`},
		"preset with an unknown key":         {minimalDaemonTOML + "[preset.p]\nrule.error-rate = { error = 'x' }", `did you mean "errors"?`},
		"preset with a broken selector":      {minimalDaemonTOML + "[preset.p]\nrule.error-rate = { errors = 'x{', requests = 'r' }", `:6:32: preset "p": errors: `},
		"default for service":                {minimalDaemonTOML + "[defaults]\nservice = 'x'", `unknown key "service"`},
		"invalid TOML":                       {"plans = [", "not valid TOML"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			writeFiles(t, folder, map[string]string{"bakewatch.toml": test.text})
			d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
			if d != nil || !strings.Contains(problems.String(), test.want) {
				t.Errorf("%v, want %q and no daemon", problems, test.want)
			}
			if strings.Contains(problems.String(), "hunter2") {
				t.Errorf("problems show a secret: %v", problems)
			}
		})
	}
}

func TestLoadMissingDaemonConfig(t *testing.T) {
	d, problems := configs.LoadDaemonConfig(filepath.Join(t.TempDir(), "no.toml"), newCatalogWithFakeIntegrations())
	if d != nil || !strings.Contains(problems.String(), "cannot be read") {
		t.Errorf("%v, %v", d, problems)
	}
}

func TestSecretInFileIsReportedOnce(t *testing.T) {
	folder := t.TempDir()
	writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML + "[channel.c]\nuse = 'hidden'\nurl = 'https://hooks/hunter2'"})
	if _, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations()); len(problems) != 1 {
		t.Errorf("%v", problems)
	}
}

func TestWarningAboutPublicNATSListener(t *testing.T) {
	for listen, warned := range map[string]bool{
		"127.0.0.1:4222": false, "localhost:0": false, "[::1]:4222": false,
		"0.0.0.0:4222": true, ":4222": true, "nats.example.com:4222": true,
	} {
		folder := t.TempDir()
		writeFiles(t, folder, map[string]string{"bakewatch.toml": minimalDaemonTOML + "[nats]\nlisten = '" + listen + "'"})
		d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
		if d == nil || strings.Contains(problems.String(), "other machines can reach") != warned {
			t.Errorf("%s: %v", listen, problems)
		}
	}
}

func TestWarningAboutUnusedAnnouncers(t *testing.T) {
	folder := t.TempDir()
	for name, test := range map[string]struct {
		text   string
		warned bool
	}{
		"required":     {signedDaemonTOML, false},
		"not required": {strings.Replace(signedDaemonTOML, "required = true", "required = false", 1), true},
		"unset":        {strings.Replace(signedDaemonTOML, "required = true", "", 1), true},
		"no announcer": {minimalDaemonTOML, false},
	} {
		writeFiles(t, folder, map[string]string{"bakewatch.toml": test.text})
		d, problems := configs.LoadDaemonConfig(filepath.Join(folder, "bakewatch.toml"), newCatalogWithFakeIntegrations())
		if d == nil || strings.Contains(problems.String(), "announcers have no effect") != test.warned {
			t.Errorf("%s: %v", name, problems)
		}
		if d != nil && d.SignatureRequirements.RequiresSignatures() != (name == "required") {
			t.Errorf("%s: signed is %v", name, d.SignatureRequirements.RequiresSignatures())
		}
	}
}
