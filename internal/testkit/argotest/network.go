// Package argotest gives tests the real Argo CD: its controller, its repo server and Redis, from the PATH.
package argotest

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const insideEnvVar = "BAKEWATCH_TEST_ONLY_LOOPBACK"

// Isolate runs a top-level test again, in a network that has only loopback, and reports whether this is that run.
// Argo CD's controller can't bind its metrics to one address. The test is skipped if a program or the right is missing.
func Isolate(t *testing.T) (isInside bool) {
	t.Helper()
	if os.Getenv(insideEnvVar) != "" {
		return true
	}
	for _, program := range []string{"argocd", "redis-server", "kube-apiserver", "git", "helm"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s isn't on the PATH: make test-long gets it, if you have micromamba", program)
		}
	}
	if output, err := isolated(t, "true").CombinedOutput(); err != nil {
		t.Skipf("unshare and ip can't make a network here: %v: %s", err, output)
	}
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	output, err := isolated(t, os.Args[0], "-test.v", "-test.parallel=8", "-test.timeout=30m", "-test.run=^"+t.Name()+"$/"+subtests).CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		t.Error(err)
	}
	return false
}

func isolated(t *testing.T, command ...string) *exec.Cmd {
	t.Helper()
	args := []string{"--net"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-root-user")
	}
	args = append(args, "sh", "-c", `ip link set lo up && exec "$@"`, "sh")
	cmd := exec.CommandContext(t.Context(), "unshare", append(args, command...)...)
	cmd.Env = append(os.Environ(), insideEnvVar+"=1", "BAKEWATCH_TEST_KUBECONFIG=")
	return cmd
}
