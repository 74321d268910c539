package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

func writeConfigWithPlanFolder(t *testing.T) (file, folder string) {
	t.Helper()
	folder = t.TempDir()
	file = filepath.Join(folder, "bakewatch.toml")
	testkit.WriteFile(t, file, "plans = ['*.plan.toml']\nprometheus.main.url = 'http://127.0.0.1:9'\nnats.listen = '127.0.0.1:0'\nhttp.listen = '127.0.0.1:0'")
	return file, folder
}

func TestCheckFailsWhenStoppedWhileItWaitsForInput(t *testing.T) {
	file, _ := writeConfigWithPlanFolder(t)
	for _, args := range [][]string{{"-"}, {"-", "--live"}, {"--event", "-"}} {
		ctx, stop := context.WithCancel(t.Context())
		stdin, sender := io.Pipe()
		go func() {
			_, _ = io.WriteString(sender, "{") // it returns once check reads
			stop()
		}()
		var output testkit.Output
		code := Run(ctx, append([]string{"check", "--config", file}, args...), stdin, &output, &output)
		if code != exitCodeFailed || output.String() != "bakewatch: check was stopped before it had finished\n" {
			t.Errorf("%s exits %d:\n%s", args, code, &output)
		}
		sender.CloseWithError(context.Canceled)
	}
}

func TestCommandsRefuseTooManyPlans(t *testing.T) {
	file, folder := writeConfigWithPlanFolder(t)
	for i := range 20_001 {
		if err := os.Link(file, filepath.Join(folder, fmt.Sprint(i, ".plan.toml"))); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"check"}, {"check", folder}, {"check", "-"}, {"check", "--event", "-"}, {"init"}, {"run"}} {
		var output testkit.Output
		code := Run(t.Context(), append(args, "--config", file), strings.NewReader(""), &output, &output)
		if code != exitCodeFailed || !strings.Contains(output.String(), "more than 20,000") {
			t.Errorf("%s exits %d:\n%.300s", args, code, &output)
		}
	}
}

func TestCheckRefusesATooLargeManifest(t *testing.T) {
	file, _ := writeConfigWithPlanFolder(t)
	var output testkit.Output
	code := Run(t.Context(), []string{"check", "-", "--config", file}, strings.NewReader(strings.Repeat("[", 2000)), &output, &output)
	if code != exitCodeFailed || !strings.HasPrefix(output.String(), "-:1:1: maps and lists are nested more than 1,000 levels deep") {
		t.Errorf("exit %d:\n%s", code, &output)
	}
}
