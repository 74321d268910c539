//go:build long

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/demo/shop"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/testkit"
)

// The scripts show what each kind of [[authority]] does when a real service gets worse. The daemon is
// a separate process, with embedded NATS and Prometheus.
func TestAuthorities(t *testing.T) {
	runScriptsSimultaneously(t, maxSimultaneousStories, testscript.Params{
		Dir: "testdata/authority", Setup: startScriptServicesAndWriteConfig,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"deploy": deployToShopInTestScript, "eventually": retryUntilSuccessInTestScript, "exits": runAndExpectExitCodeInTestScript, "live": expectLiveVersionInTestScript, "paged": expectPagerMessageInTestScript,
		},
	})
}

// testScriptShopAndPager are the services that the daemon of a script uses.
type testScriptShopAndPager struct {
	shop  *shop.Shop
	pager *fakePager
}

// startScriptServicesAndWriteConfig starts the services and writes the configuration: the common files in
// testdata/authority, plus what the script has in daemon.toml and plan.toml.
func startScriptServicesAndWriteConfig(env *testscript.Env) error {
	s, closeShop, err := openTestShopWithTraffic("shop")
	if err != nil {
		return err
	}
	env.Defer(closeShop)
	services := &testScriptShopAndPager{shop: s, pager: &fakePager{}}
	pager := httptest.NewServer(services.pager)
	env.Defer(pager.Close)
	env.Values[testScriptShopAndPager{}] = services
	if err := os.WriteFile(filepath.Join(env.WorkDir, "secret"), []byte(newTestWebhookSecret()), 0o600); err != nil {
		return err
	}
	addresses := strings.NewReplacer(
		"$TARGET_1", s.InstanceAddresses()[0], "$TARGET_2", s.InstanceAddresses()[1], "$SHOP", s.RollbackAPIURL(), "$PAGER", pager.URL,
	)
	for common, additional := range map[string]string{"bakewatch.toml": "daemon.toml", "shop.toml": "plan.toml"} {
		text, err := os.ReadFile(filepath.Join("testdata", "authority", common))
		if err != nil {
			return err
		}
		more, err := os.ReadFile(filepath.Join(env.WorkDir, additional))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		config, err := createTestKeysAndFillConfig(env.WorkDir, addresses.Replace(string(text)+string(more)))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(env.WorkDir, common), []byte(config), 0o600); err != nil {
			return err
		}
	}
	return nil
}

var publicKeyPlaceholderPattern = regexp.MustCompile(`\$KEY_(\w+)`)

// createTestKeysAndFillConfig creates the key file ben.nk for each $KEY_ben, and replaces that by the public key.
func createTestKeysAndFillConfig(folder, config string) (string, error) {
	var errs []error
	config = publicKeyPlaceholderPattern.ReplaceAllStringFunc(config, func(name string) string {
		key, err := createKeyFile(filepath.Join(folder, strings.TrimPrefix(name, "$KEY_")+".nk"))
		errs = append(errs, err)
		return key.PublicKey()
	})
	return config, errors.Join(errs...)
}

func shopAndPagerOfTestScript(ts *testscript.TestScript) *testScriptShopAndPager {
	return ts.Value(testScriptShopAndPager{}).(*testScriptShopAndPager)
}

// deployToShopInTestScript is the command "deploy VERSION good|errors".
func deployToShopInTestScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: deploy VERSION good|errors")
	}
	behaviour, known := map[string]shop.VersionBehavior{"good": shop.BehaviorGood, "errors": shop.BehaviorErrors}[args[1]]
	if !known {
		ts.Fatalf("unknown behaviour %q", args[1])
	}
	ts.Check(shopAndPagerOfTestScript(ts).shop.Deploy(args[0], behaviour))
}

// expectLiveVersionInTestScript is the command "live VERSION". It fails if another version is live.
func expectLiveVersionInTestScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: live VERSION")
	}
	if live := shopAndPagerOfTestScript(ts).shop.LiveVersion(); live != args[0] {
		ts.Fatalf("%s is live", live)
	}
}

// runAndExpectExitCodeInTestScript is the command "exits CODE COMMAND...". CODE can be several, such as 4|8.
func runAndExpectExitCodeInTestScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	code := 0
	err := ts.Exec(args[1], args[2:]...)
	if ended := new(exec.ExitError); errors.As(err, &ended) {
		code, err = ended.ExitCode(), nil
	}
	ts.Check(err)
	if !slices.Contains(strings.Split(args[0], "|"), strconv.Itoa(code)) {
		ts.Fatalf("exit %d, want %s", code, args[0])
	}
}

// retryUntilSuccessInTestScript is the command "eventually COMMAND...". It repeats the command until it succeeds.
func retryUntilSuccessInTestScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: eventually COMMAND...")
	}
	waitUntilInTestScript(ts, fmt.Sprint(args), func() bool { return ts.Exec(args[0], args[1:]...) == nil })
}

// expectPagerMessageInTestScript is the command "[!] paged REGEXP". It waits for such a notification. With !, it fails
// if there was one.
func expectPagerMessageInTestScript(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 1 {
		ts.Fatalf("usage: [!] paged REGEXP")
	}
	pattern, err := regexp.Compile(args[0])
	ts.Check(err)
	services := shopAndPagerOfTestScript(ts)
	if !neg {
		waitUntilInTestScript(ts, "a notification matches "+args[0], func() bool { return services.hasPagerMessageMatching(pattern) })
	} else if services.hasPagerMessageMatching(pattern) {
		ts.Fatalf("a notification matches %s", args[0])
	}
}

func (s *testScriptShopAndPager) hasPagerMessageMatching(pattern *regexp.Regexp) bool {
	s.pager.mu.Lock()
	defer s.pager.mu.Unlock()
	return slices.ContainsFunc(s.pager.receivedMessages, func(m actions.Message) bool { return pattern.MatchString(m.Title + "\n" + m.PlainText()) })
}

func waitUntilInTestScript(ts *testscript.TestScript, what string, isTrue func() bool) {
	deadline, tick := time.After(testkit.Patience), time.NewTicker(100*time.Millisecond)
	defer tick.Stop()
	for !isTrue() {
		select {
		case <-deadline:
			ts.Fatalf("not within %s: %s", testkit.Patience, what)
		case <-tick.C:
		}
	}
}

func createKeyFile(file string) (signing.PrivateKey, error) {
	var output strings.Builder
	if cli.Run(context.Background(), []string{"key", "new", "--out", file}, nil, &output, &output) != 0 {
		return signing.PrivateKey{}, errors.New(output.String())
	}
	return signing.ReadKeyFile(file)
}
