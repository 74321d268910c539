package cli

import (
	"context"
	"os"
	"strings"
	"testing"
)

func TestAURLReplacesNoOtherConnection(t *testing.T) {
	const address = "https://bakewatch.example.com"
	for name, test := range map[string]struct {
		variable, file, folder, flags string
		wantsHTTP                     bool
	}{
		"only the URL":                 {wantsHTTP: true},
		"a file without its store":     {file: "[nats]\nstore = 'here'", wantsHTTP: true},
		"the flag":                     {variable: "NATS_URL", folder: defaultStoreDir, flags: "--url " + address, wantsHTTP: true},
		"$NATS_URL":                    {variable: "NATS_URL"},
		"$BAKEWATCH_STORE":             {variable: "BAKEWATCH_STORE"},
		"--nats":                       {flags: "--nats nats://example.com"},
		"the default store":            {folder: defaultStoreDir},
		"a file with its store":        {file: "[nats]\nstore = 'here'", folder: "here"},
		"a file with an external NATS": {file: "[nats]\nurl = 'nats://example.com'"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			b := newCLITest(t)
			b.envVariables = map[string]string{"BAKEWATCH_URL": address, test.variable: "set"}
			if test.file != "" {
				os.WriteFile(DefaultDaemonConfigFile, []byte(test.file), 0o600)
			}
			os.MkdirAll(test.folder, 0o700)
			if code := b.runAndGetExitCode(strings.Fields("list " + test.flags)...); code != 0 {
				t.Fatalf("exit %d: %s", code, &b.stderr)
			}
			usesHTTP, isIgnored := b.usedConnectionOptions[0].http.URL == address, strings.Contains(b.stderr.String(), "$BAKEWATCH_URL is ignored")
			if usesHTTP != test.wantsHTTP || isIgnored != (!test.wantsHTTP && test.flags == "") {
				t.Errorf("uses HTTP: %t; %s", usesHTTP, &b.stderr)
			}
		})
	}
}

func TestCommandsForTheStoreSayThatAURLIsNotEnough(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{"backup b.tar", "restore b.tar --url http://127.0.0.1", "journal verify", "dead list", "dead replay 1", "dead list --url http://127.0.0.1", "disarm --local --reason x", "key replace"} {
		b := newCLITest(t)
		b.envVariables["BAKEWATCH_URL"] = "https://bakewatch.example.com"
		if code := b.runAndGetExitCode(strings.Fields(line)...); code != exitCodeUsage || !strings.Contains(b.stderr.String(), "needs the daemon's store or its NATS") {
			t.Errorf("%s: exit %d: %s", line, code, &b.stderr)
		}
	}
}

func TestAnHTTPAddressForNATSGetsAHint(t *testing.T) {
	b := newCLITest(t)
	b.injectedConnectErr = context.DeadlineExceeded
	if code := b.runAndGetExitCode("list", "--nats", "http://127.0.0.1:9595"); code != exitCodeFailed || !strings.Contains(b.stderr.String(), "give it with --url") {
		t.Errorf("exit %d: %s", code, &b.stderr)
	}
	if code := b.runAndGetExitCode("ready", "-s", "a", "-v", "1", "--nats", "https://example.com", "--fail-open", "--timeout", "1ms"); code == 0 || !strings.Contains(b.stderr.String(), "give it with --url") {
		t.Errorf("exit %d: %s", code, &b.stderr)
	}
}

func TestRestoreIgnoresTheDaemonsURL(t *testing.T) {
	t.Chdir(t.TempDir())
	b := newCLITest(t)
	b.envVariables["BAKEWATCH_URL"] = "https://bakewatch.example.com"
	b.runAndGetExitCode("restore", "b.tar")
	if !strings.Contains(b.stderr.String(), "b.tar: no such file") {
		t.Error(&b.stderr)
	}
}
