package manual

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v2"
)

var ciInputPattern = regexp.MustCompile(`\$(?:\{\{|\[\[) inputs\.([a-z-]+) (?:\}\}|\]\])`)

// ciInputs are the inputs that a template declares, by name.
type ciInputs map[string]struct{ Default any }

// NewCITemplateCommand returns a template's script as its CI system runs it. Defaults that come from that system are empty.
func NewCITemplateCommand(t testing.TB, root, file string, inputs map[string]string) *exec.Cmd {
	t.Helper()
	type job struct {
		Steps []struct {
			Env map[string]string
			Run string
		}
		Variables map[string]string
		Script    []string
	}
	var template struct {
		Inputs      ciInputs
		Spec        struct{ Inputs ciInputs }
		GitHub      job `yaml:"runs"`
		GitLab      job `yaml:"bakewatch $[[ inputs.after ]]$[[ inputs.name ]]"`
		GitLabReady job `yaml:"bakewatch ready $[[ inputs.environment ]]"`
	}
	text, err := os.ReadFile(filepath.Join(root, "docs", "ci", file))
	if err := errors.Join(err, yaml.Unmarshal(bytes.Replace(text, []byte("\n---"), nil, 1), &template)); err != nil {
		t.Fatal(err)
	}
	if template.GitLab.Script == nil {
		template.GitLab = template.GitLabReady
	}
	shell, script, variables := "sh", strings.Join(template.GitLab.Script, "\n"), template.GitLab.Variables
	for _, step := range template.GitHub.Steps {
		shell, script, variables = "bash", step.Run, step.Env
	}
	if _, err := exec.LookPath(shell); err != nil {
		t.Skip(err)
	}
	values := map[string]string{}
	for _, declared := range []ciInputs{template.Inputs, template.Spec.Inputs} {
		for name, input := range declared {
			if text := fmt.Sprint(input.Default); input.Default != nil && !strings.HasPrefix(text, "$") {
				values[name] = text
			}
		}
	}
	maps.Copy(values, inputs)
	fillIn := func(text string) string {
		return ciInputPattern.ReplaceAllStringFunc(text, func(input string) string { return values[ciInputPattern.FindStringSubmatch(input)[1]] })
	}
	cmd := exec.CommandContext(t.Context(), shell, "-ec", fillIn(script))
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "GITHUB_OUTPUT=output", "GITHUB_ACTOR=dependabot[bot]", "GITHUB_SERVER_URL=https://ci.example", "CI_PIPELINE_URL=https://ci.example/1")
	for name, value := range variables {
		cmd.Env = append(cmd.Env, name+"="+fillIn(value))
	}
	return cmd
}
