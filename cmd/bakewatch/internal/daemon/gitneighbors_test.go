package daemon

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/git"
	"github.com/bakewatch/bakewatch/internal/testkit/gittest"
	"github.com/bakewatch/bakewatch/rules"
)

func TestGitExecutorKnowsThePlacesOfAllPlans(t *testing.T) {
	t.Parallel()
	g, folder := gittest.New(t, map[string]string{"pay/production.yaml": "image: example.com/app:2.0.0\n"}), t.TempDir()
	writeTestFiles(t, folder, map[string]string{
		"token":          g.Token,
		"bakewatch.toml": httpEventTestTOML + fmt.Sprintf("[executor]\ngit = { use = 'git', repositories = [%q], token_file = 'token' }\nscript = { use = 'exec', command = ['/bin/sh'] }", g.URL),
		"plans/pay.toml": "service = 'pay'\nowner = 'team'\npreset = 'prometheus-http'\n" +
			"rollback = [{ use = 'script', then = { use = 'git', with = { path = 'pay/$environment.yaml', write = 'push' } } }]",
	})
	catalog := configs.ComponentCatalog{ExecutorKinds: []rules.ComponentKind{git.NewExecutorKind(), exec.NewExecutorKind()}}
	d, _ := startTestDaemon(t, loadTestDaemonConfigFile(t, newUnloadedTestConfig(folder, catalog)))
	factory, _ := d.settings.FindExecutor("git")
	subject := actions.RollbackSubject{Service: "search", Environment: "staging", FromVersion: "2.0.0", TargetVersion: "1.0.0"}
	x := must(factory.NewExecutor(map[string]any{"path": "pay", "write": "push", "only_version": true}, subject))(t)
	if err := x.Rollback(t.Context(), "9f86d081884c7d659a2feaa0c55ad015"); err == nil || !strings.Contains(err.Error(), "has the version of pay") {
		t.Errorf("got %v", err)
	}
}
