package panics

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestPanicIsLoggedAndCountedButNotQuoted(t *testing.T) {
	var log bytes.Buffer
	LogTo(slog.New(slog.NewTextHandler(&log, nil)))
	before := Count()
	err := Catch(func() error { panic(Deliberate) })
	if !errors.Is(err, ErrInternal) || strings.Contains(err.Error(), string(Deliberate)) {
		t.Errorf("the error is %v", err)
	}
	if got := Count() - before; got != 1 {
		t.Errorf("counted %d", got)
	}
	for _, want := range []string{string(Deliberate), "panics_test.go"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q: %s", want, &log)
		}
	}
}

func TestUnexpectedPanicFailsTheTest(t *testing.T) {
	const childEnvVar = "PANICS_TEST_CHILD"
	if os.Getenv(childEnvVar) != "" {
		defer Recover(nil)
		panic([]string{"oh"})
	}
	child := exec.Command(os.Args[0], "-test.run", t.Name())
	child.Env = []string{childEnvVar + "=1"}
	output, err := child.CombinedOutput()
	if err == nil || !bytes.Contains(output, []byte("unexpected panic: [oh]")) {
		t.Errorf("the test ended with %v: %s", err, output)
	}
}
