package cli

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/integrations/web"
	"github.com/bakewatch/bakewatch/watcher"
)

// Program is one run of the program: what tests can replace, and the flags that commands share.
type Program struct {
	stdin           io.Reader
	stdout, stderr  io.Writer
	Getenv          func(string) string
	now             func() time.Time
	connectToDaemon connectFunc
	WrapJournal     func(watcher.Journal) watcher.Journal // for tests; nil: the daemon's journal is used as it is

	configuredExecutors map[string]configs.ChannelOrExecutorConfig // from the daemon's file; nil if it wasn't read

	command              *cobra.Command // the running one; nil before it starts
	outputFormat         outputFormat
	connectionFlagValues connectionOptions
	signingKeyFile       string // empty: requests aren't signed
	signingKey           *signing.PrivateKey
	httpCaller           web.Caller // of the open connection; zero over NATS
	lastNote             string
	hasCommandStarted    bool // later errors aren't about the command line
}

// NewProgram returns a program with the real environment, clock and connections.
func NewProgram(stdin io.Reader, stdout, stderr io.Writer) *Program {
	return &Program{
		stdin: stdin, stdout: stdout, stderr: stderr,
		Getenv: os.Getenv, now: time.Now, connectToDaemon: connectToDaemon, outputFormat: outputFormatText,
	}
}

// NewRootCommand returns the tree of all commands.
func NewRootCommand(p *Program) *cobra.Command {
	root := &cobra.Command{
		Use:           "bakewatch",
		Short:         "Bakewatch watches your deployments and rolls bad ones back",
		Long:          rootHelp,
		Version:       readBuildInfo().String(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetIn(p.stdin)
	root.SetOut(p.stdout)
	root.SetErr(p.stderr)
	root.PersistentFlags().VarP(&p.outputFormat, "output", "o", "output format: text or json")

	root.AddCommand(newTryCommand(p), newRunDaemonCommand(p), newDemoCommand(p), newInitPlansCommand(p), newCheckConfigCommand(p), newReplayCommand(p), newJournalCommandWithSubcommands(p), newHealthCommand(p),
		newNotifyCommandWithSubcommands(p), newDeadCommandWithSubcommands(p), newBackupCommand(p), newRestoreCommand(p))
	root.AddCommand(newTestPlansCommand(p), newReportEvidenceCommand(p), newAskReadyCommand(p), newAnnounceDeploymentCommand(p), newWaitForWatchCommand(p))
	root.AddCommand(newListLanesCommand(p), newShowWatchCommand(p), newExplainRulingCommand(p), newTailJournalCommand(p), newAnswerQuestionCommand(p), newOverrideCommand(p), newPassCommand(p),
		newCancelWatchCommand(p), newRequestRollbackCommand(p), newReportFalseAlarmCommand(p), newWrongCommand(p), newRuleRecordsCommand(p), newReleaseReportCommand(p), newDisarmRollbacksCommand(p), newArmRollbacksCommand(p), newKeyCommandWithSubcommands(p))
	root.AddCommand(newVersionCommand(p), newManCommand(p))
	root.InitDefaultCompletionCmd()
	setUpHelp(root)
	for _, c := range root.Commands() {
		if c.HasSubCommands() && !c.Runnable() {
			makeUnknownSubcommandsFail(c)
		}
	}
	return root
}

func newCommandGroup(name, short string, subcommands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short}
	cmd.AddCommand(subcommands...)
	return cmd
}

// makeUnknownSubcommandsFail makes an unknown subcommand an error. By default, cobra prints the help and exits 0.
func makeUnknownSubcommandsFail(c *cobra.Command) {
	c.Args = cobra.NoArgs
	c.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
}

type commandFunc func(cmd *cobra.Command, args []string) error

// toCobraRunFunc runs a command and sets hasCommandStarted.
func (p *Program) toCobraRunFunc(do commandFunc) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		p.command, p.hasCommandStarted = cmd, true
		return do(cmd, args)
	}
}

type outputFormat string

const (
	outputFormatText outputFormat = "text"
	outputFormatJSON outputFormat = "json"
)

func (o *outputFormat) String() string { return string(*o) }
func (o *outputFormat) Type() string   { return "text|json" }

// Set implements pflag.Value.
func (o *outputFormat) Set(s string) error {
	switch outputFormat(s) {
	case outputFormatText, outputFormatJSON:
		*o = outputFormat(s)
		return nil
	}
	return fmt.Errorf("unknown output %q: use text or json", s)
}
