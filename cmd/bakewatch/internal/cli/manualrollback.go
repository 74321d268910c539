package cli

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/exec"
	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// manualRollbackCommands returns what to type to see the live version and to deploy the rollback's
// target. Only an exec executor has commands, and only the daemon's file knows them.
func manualRollbackCommands(executors map[string]configs.ChannelOrExecutorConfig, rollback rules.RollbackSpec, w watcher.WatchView) (commands []suggestedCommand) {
	options, ok := executors[rollback.ExecutorName].Options.(*exec.Options)
	var with exec.RollbackOptions
	if !ok || w.RollbackTarget == "" || outbound.DecodeAndCheckRollbackOptions(rollback.ExecutorOptions, &with) != nil {
		return nil
	}
	env := maps.Clone(options.Env)
	if env == nil {
		env = map[string]string{}
	}
	env["BAKEWATCH_SERVICE"], env["BAKEWATCH_ENVIRONMENT"] = w.Lane.Service, w.Lane.Environment
	if len(options.LiveVersionCommand) > 0 {
		commands = append(commands, suggestedCommand{"To see the live version", formatShellCommand(env, options.LiveVersionCommand, with.ExtraArgsForBothCommands)})
	}
	env["BAKEWATCH_TO"] = w.RollbackTarget
	return append(commands, suggestedCommand{"To deploy " + w.RollbackTarget, formatShellCommand(env, options.RollbackCommand, with.ExtraArgsForBothCommands)})
}

func formatShellCommand(env map[string]string, argv ...[]string) string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(env)) {
		words = append(words, name+"="+quoteForShell(env[name]))
	}
	for _, word := range slices.Concat(argv...) {
		words = append(words, quoteForShell(word))
	}
	return strings.Join(words, " ")
}

var plainShellWordPattern = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

func quoteForShell(word string) string {
	if plainShellWordPattern.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
