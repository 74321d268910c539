package exec

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
)

// NewExecutorKind returns the kind of executor "exec".
func NewExecutorKind() rules.ComponentKind {
	return rules.ComponentKind{
		Name: "exec",
		NewDefaultOptions: func() rules.ComponentOptions {
			return &Options{InheritedEnv: []string{"PATH", "HOME"}, TerminationGracePeriod: rules.Duration(10 * time.Second)}
		},
		NewRollbackOptions: func() rules.ComponentOptions { return &RollbackOptions{} },
	}
}

// Options are the options of an [executor.NAME] with use = "exec".
type Options struct {
	RollbackCommand        []string          `toml:"command" json:"command" doc:"Program and arguments. The program needs a path, such as ./rollback.sh, and there is no shell."`
	LiveVersionCommand     []string          `toml:"live" json:"live,omitempty" doc:"Command that prints the live version, and nothing else. Without it, the executor can't tell what is live."`
	StartControlCommand    []string          `toml:"start_control" json:"start_control,omitempty" doc:"Command that starts a control: one instance of the target, which serves users and is scraped."`
	StopControlCommand     []string          `toml:"stop_control" json:"stop_control,omitempty" doc:"Command that stops the control. It must do no harm if there is none."`
	WorkingDir             string            `toml:"dir" json:"dir,omitempty" doc:"The folder in which the commands run. Default: /."`
	Env                    map[string]string `toml:"env" json:"env,omitempty" doc:"Environment variables with fixed values. No secrets."`
	InheritedEnv           []string          `toml:"pass" json:"pass,omitempty" doc:"Environment variables to pass on from the daemon."`
	Idempotent             bool              `toml:"idempotent" json:"idempotent,omitempty" doc:"Promise that running it again with the same BAKEWATCH_KEY does no harm."`
	TerminationGracePeriod rules.Duration    `toml:"kill_after" json:"kill_after,omitempty" doc:"Time between SIGTERM and SIGKILL for its process group."`
}

// RollbackOptions are a plan's `with`.
type RollbackOptions struct {
	ExtraArgsForBothCommands []string `toml:"args" json:"args,omitempty" doc:"Arguments to add to each command."`
}

var (
	envNamePattern       = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	secretEnvNamePattern = regexp.MustCompile(`(?i)(TOKEN|SECRET|PASSWORD|PASSWD|CREDENTIALS?|API_?KEY)$`)
)

const noPlaceholdersHint = "use the BAKEWATCH_… environment variables or standard input"

// ResolvePaths comes before Check. A bare name such as kubectl stays an error, because its author counts on PATH.
func (o *Options) ResolvePaths(toAbsolute func(string) string) {
	for _, argv := range [][]string{o.RollbackCommand, o.LiveVersionCommand, o.StartControlCommand, o.StopControlCommand} {
		if len(argv) > 0 && strings.Contains(argv[0], "/") && !filepath.IsAbs(argv[0]) {
			argv[0] = toAbsolute(argv[0])
		}
	}
	if o.WorkingDir != "" && !filepath.IsAbs(o.WorkingDir) {
		o.WorkingDir = toAbsolute(o.WorkingDir)
	}
}

// Check checks the options.
func (o *Options) Check() error {
	errs := []error{checkCommandIfSet("command", o.RollbackCommand)}
	if len(o.RollbackCommand) == 0 {
		errs = append(errs, &rules.ConfigKeyError{
			Key: "command", Err: errors.New("missing"), Hint: `such as ["/usr/local/bin/rollback"]`,
		})
	}
	errs = append(errs, checkCommandIfSet("live", o.LiveVersionCommand), o.checkControlCommands())
	if o.WorkingDir != "" && !filepath.IsAbs(o.WorkingDir) {
		errs = append(errs, &rules.ConfigKeyError{Key: "dir", Err: fmt.Errorf("%q is not an absolute path", o.WorkingDir)})
	}
	for name, value := range o.Env {
		errs = append(errs, checkEnvVariable(name, value))
	}
	for _, name := range o.InheritedEnv {
		errs = append(errs, checkEnvName("pass", name))
	}
	return errors.Join(append(errs, checkGracePeriod(o.TerminationGracePeriod))...)
}

func (o *Options) checkControlCommands() error {
	canStart, canStop := len(o.StartControlCommand) > 0, len(o.StopControlCommand) > 0
	switch {
	case canStart && !canStop:
		return &rules.ConfigKeyError{Key: "start_control", Err: errors.New("needs stop_control too")}
	case canStop && !canStart:
		return &rules.ConfigKeyError{Key: "stop_control", Err: errors.New("needs start_control too")}
	}
	return errors.Join(checkCommandIfSet("start_control", o.StartControlCommand), checkCommandIfSet("stop_control", o.StopControlCommand))
}

// CheckControlOptions says what the table lacks for a plan with control = true.
func (o *Options) CheckControlOptions() error {
	if len(o.StartControlCommand) == 0 || len(o.StopControlCommand) == 0 {
		return errors.New("the executor needs start_control and stop_control")
	}
	return nil
}

func checkGracePeriod(d rules.Duration) error {
	switch {
	case d <= 0:
		return &rules.ConfigKeyError{Key: "kill_after", Err: errors.New("must be more than 0s")}
	case d > rules.Duration(maxGracePeriod):
		return &rules.ConfigKeyError{
			Key: "kill_after", Err: fmt.Errorf("must be at most %s", rules.Duration(maxGracePeriod)),
			Hint: "if the command needs longer, set a longer timeout in the plan",
		}
	}
	return nil
}

// Check checks the options.
func (w *RollbackOptions) Check() error { return checkArgs("args", w.ExtraArgsForBothCommands) }

func checkCommandIfSet(key string, argv []string) error {
	if len(argv) == 0 {
		return nil
	}
	if !filepath.IsAbs(argv[0]) {
		return &rules.ConfigKeyError{
			Key: key, Err: fmt.Errorf("%q is not an absolute path", argv[0]),
			Hint: fmt.Sprintf("there is no shell that would search PATH; for a program beside this file, write %q", "./"+argv[0]),
		}
	}
	return checkArgs(key, argv)
}

func checkArgs(key string, args []string) error {
	for _, arg := range args {
		if strings.ContainsRune(arg, 0) {
			return &rules.ConfigKeyError{Key: key, Err: fmt.Errorf("%q has a NUL byte", arg)}
		}
		if err := outbound.CheckNoPlaceholder(key, arg, noPlaceholdersHint); err != nil {
			return err
		}
	}
	return nil
}

func checkEnvVariable(name, value string) error {
	key := "env." + name
	if secretEnvNamePattern.MatchString(name) {
		return &rules.ConfigKeyError{
			Key: key, Err: errors.New("looks like a secret, and secrets must not be in this file"),
			Hint: fmt.Sprintf("set it in the daemon's environment and add pass = [%q], or let the command read it from a file", name),
		}
	}
	if strings.ContainsRune(value, 0) {
		return &rules.ConfigKeyError{Key: key, Err: errors.New("has a NUL byte")}
	}
	return errors.Join(checkEnvName(key, name), outbound.CheckNoPlaceholder(key, value, noPlaceholdersHint))
}

func checkEnvName(key, name string) error {
	if !envNamePattern.MatchString(name) {
		return &rules.ConfigKeyError{Key: key, Err: fmt.Errorf("%q is not a valid name for an environment variable", name)}
	}
	if strings.HasPrefix(name, bakewatchEnvPrefix) {
		return &rules.ConfigKeyError{Key: key, Err: fmt.Errorf("%s: Bakewatch sets the variables that begin with %s", name, bakewatchEnvPrefix)}
	}
	return nil
}

// BuildExecutorFactory reads the environment variables to pass on.
func (o *Options) BuildExecutorFactory(name string, log *slog.Logger) (actions.ExecutorFactory, error) {
	b := &executorFactory{options: *o, log: log.With("executor", name), inheritedEnv: map[string]outbound.Secret{}, liveVersionTimeout: liveVersionTimeout}
	for _, variable := range o.InheritedEnv {
		value, set := os.LookupEnv(variable)
		if !set {
			continue
		}
		b.inheritedEnv[variable] = outbound.NewSecret(value)
		if !isEnvNameExemptFromRedaction(variable) {
			b.secretsToRedact = append(b.secretsToRedact, b.inheritedEnv[variable])
		}
	}
	return b, nil
}

// isEnvNameExemptFromRedaction lists variables that aren't redacted, because errors would become unreadable.
func isEnvNameExemptFromRedaction(name string) bool {
	return strings.HasPrefix(name, "LC_") ||
		slices.Contains([]string{"PATH", "HOME", "LANG", "TZ", "TMPDIR", "USER", "LOGNAME", "SHELL", "PWD", "TERM"}, name)
}

type executorFactory struct {
	options         Options
	inheritedEnv    map[string]outbound.Secret // by name
	secretsToRedact []outbound.Secret
	log             *slog.Logger
	lockDir         string // may be empty

	liveVersionTimeout time.Duration
}

// NewExecutor makes the executor for one subject.
func (b *executorFactory) NewExecutor(with map[string]any, subject actions.RollbackSubject) (actions.Executor, error) {
	var w RollbackOptions
	if err := outbound.DecodeAndCheckRollbackOptions(with, &w); err != nil {
		return nil, err
	}
	return &executor{executorFactory: b, extraArgsForBothCommands: w.ExtraArgsForBothCommands, rollbackSubject: subject}, nil
}

// Describe says in one line what a rollback does.
func (b *executorFactory) Describe() string { return "runs " + b.options.RollbackCommand[0] }
