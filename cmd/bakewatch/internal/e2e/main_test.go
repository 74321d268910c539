package e2e

import (
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/cli"
	"github.com/bakewatch/bakewatch/internal/panics"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
)

const repositoryRoot = "../../../.."

// The documented exit codes.
const (
	exitCodeFailed           = 1
	exitCodeUsage            = 2
	exitCodeWaitingForPeople = 4
)

// testBinaryProgramsByEnvVar are the other programs that this test binary can be, by environment variable.
var testBinaryProgramsByEnvVar = map[string]func() int{runAsDaemonEnvVar: runTestBinaryAsDaemon, runAsShopToolWithURLEnvVar: runTestBinaryAsShopTool}

func TestMain(m *testing.M) {
	for variable, run := range testBinaryProgramsByEnvVar {
		if os.Getenv(variable) != "" {
			os.Exit(run())
		}
	}
	os.Setenv(panics.FatalEnvVar, "1")
	testscript.Main(m, map[string]func(){"bakewatch": func() { os.Exit(cli.Main()) }})
}
