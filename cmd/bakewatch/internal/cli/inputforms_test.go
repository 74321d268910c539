package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/bakewatch/bakewatch/integrations/outbound"
)

func enterFolderWith(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnnounceRepairsOptionalFlagsAndWarns(t *testing.T) {
	b := newCLITest(t)
	b.runAndExpectExitCode(0, "announce", "-s", "checkout", "-v", "9", "--notes", "\x1b[1mfix", "--reversible", "perhaps", "--committed-at", "2026-01-02 10:00:00 +0100")
	b.expectStderrContains("notes (cleaned) and reversible (counts as false)")
	if d := b.announcedDeployments[0]; d.Notes != "fix" || *d.IsReversible || d.CommittedAt.Hour() != 9 || len(d.Repairs) != 3 {
		t.Errorf("%+v", d)
	}
}

func TestSecretsAndKeysWorkInUTF16(t *testing.T) {
	encoder := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	enterFolderWith(t, nil)
	b := newCLITest(t)
	b.runAndExpectExitCode(0, "key", "new", "--out", "key")
	key, _ := os.ReadFile("key")
	saved, _ := encoder.String(strings.ReplaceAll(string(key), "\n", " \r\n"))
	token, _ := encoder.String("sesame\r\n")
	enterFolderWith(t, map[string]string{"key": saved, "token": token, "event": "{}"})
	b.runAndExpectExitCode(0, "key", "sign", "--key", "key", "--subject", "deployments.a.b", "event")
	if secret, err := outbound.ReadSecret("token", "token", ""); secret.Reveal() != "sesame" {
		t.Errorf("%q, %v", secret.Reveal(), err)
	}
}

func TestInputBeyondItsLimitIsRefused(t *testing.T) {
	const rule = "service = 'cart'\nowner = 'a'\n[[rule]]\nkind = 'query'\nmax = 1\nexpr = '%sup'"
	enterFolderWith(t, map[string]string{
		"huge.plantest": "", "huge/a.csv": "",
		"sum.toml":    fmt.Sprintf(rule, strings.Repeat("up+", 501)),
		"long.toml":   fmt.Sprintf(rule, strings.Repeat("up+", 30_000)),
		"regex.toml":  fmt.Sprintf(rule, `up{a=~"`+strings.Repeat("a{1000}", 101)+`"}+`),
		"list.toml":   "environments = [" + strings.Repeat("1,", 10_001) + "]",
		"cel.toml":    "[events.ci]\nversion = '" + strings.Repeat(" ", 9000) + "body.tag'",
		"apart/a.csv": "time,total,bad\n0,1,0\n100000,1,0",
		"gap/a.csv":   "time,total,bad\n0,1,0\n60,1,0\n1000000000,1,0",
	})
	if err := errors.Join(os.Truncate("huge.plantest", 65<<20), os.Truncate("huge/a.csv", 65<<20)); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"check --event huge.plantest":                       "larger than 1 MiB",
		"test huge.plantest":                                "larger than 4 MiB",
		"replay --incidents huge":                           "larger than 64 MiB",
		"replay --incidents apart":                          "28 hours apart",
		"replay --incidents gap":                            "at most 10 years",
		"check --offline regex.toml":                        "repeat to more than",
		"check --offline list.toml":                         "more than 10000 entries",
		"check --offline sum.toml":                          "more than 500 operators",
		"check --offline long.toml":                         "longer than 64 KiB",
		"check --offline --config cel.toml":                 "longer than 8 KiB",
		"key sign --key huge.plantest --subject a sum.toml": "larger than 64 KiB",
	} {
		if b := newCLITest(t); b.runAndGetExitCode(strings.Fields(line)...) == 0 || !strings.Contains(b.stdout.String()+b.stderr.String(), want) {
			t.Errorf("%s: %.300s%.300s", line, &b.stdout, &b.stderr)
		}
	}
}
