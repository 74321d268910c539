package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const rootHelp = `Bakewatch watches your deployments and rolls bad ones back.

To read and search the manual, open site/index.html, or begin with README.md. Both are beside
this program in the archive, or in /usr/share/doc/bakewatch if you installed the deb or rpm package.`

const connectionHelp = `Commands such as list, show and answer ask the running daemon. They find it in this order:

  1. by --url, --nats, --store or --config
  2. by $BAKEWATCH_STORE or $NATS_URL
  3. by bakewatch.toml, or the store data/nats, in this folder
  4. by $BAKEWATCH_URL

So in the daemon's folder, you need no flag. From another machine, use --url with a token or your login:

  BAKEWATCH_USER=ana BAKEWATCH_PASSWORD=… bakewatch list --url https://bakewatch.example.com
`

// helpGroup is a heading, and the names that stand under it, separated by spaces.
type helpGroup struct{ title, names string }

var commandGroups = []helpGroup{
	{"Your first day, in this order", "demo try check run announce show"},
	{"On call", "list explain answer rollback cancel false-alarm disarm arm tail"},
	{"For pipelines", "ready evidence override wait pass"},
	{"Plans and reports", "init test replay rules report"},
	{"Running the daemon", "health notify dead journal backup restore key version completion"},
}

// flagGroups are those that several commands share, or that few people need. A command's other flags come first.
var flagGroups = []helpGroup{
	{"Canaries, blue-green and feature flags", "strategy stage slot flag cohort"},
	{"Release notes and reports", "notes change goal risk known-issue user-instructions internal-instructions link owner committed-at planned-at"},
	{"Recordings", "incidents bake every false-alarms history interval"},
	{connectionTitle, "url token-file tls-ca config store nats creds nkey js-domain cluster key"},
}

const connectionTitle = "Connection to the daemon"

// minFlagsOfGroup keeps a command's own --stage or --config among its flags.
const minFlagsOfGroup = 4

// namesInOtherTools are suggested after an unknown command. They are no aliases, because their effects differ.
var namesInOtherTools = map[string][]string{
	"list":     {"status"},
	"show":     {"status", "describe"},
	"disarm":   {"pause", "silence", "mute"},
	"arm":      {"resume"},
	"answer":   {"promote", "approve", "ack"},
	"announce": {"promote"},
	"rollback": {"undo", "abort"},
	"check":    {"validate", "lint"},
}

func setUpHelp(root *cobra.Command) {
	root.AddCommand(newConnectionTopic())
	for _, c := range root.Commands() {
		c.SuggestFor = namesInOtherTools[c.Name()]
	}
	root.SetUsageFunc(func(c *cobra.Command) error {
		_, err := fmt.Fprint(c.OutOrStderr(), formatUsage(c))
		return err
	})
}

func formatUsage(c *cobra.Command) string {
	if c.HasAvailableSubCommands() {
		return fmt.Sprintf("Usage:\n  %s COMMAND\n%s%s%s\nFor a command's flags and examples: %[1]s COMMAND --help\n",
			c.CommandPath(), formatHelpSection("Examples", c.Example), formatCommands(c), formatFlags(c))
	}
	return "Usage:\n  " + c.UseLine() + "\n" + formatHelpSection("Examples", c.Example) + formatFlags(c)
}

func formatHelpSection(title, text string) string {
	if text == "" {
		return ""
	}
	return "\n" + title + ":\n" + strings.TrimRight(text, "\n") + "\n"
}

func formatCommands(parent *cobra.Command) string {
	lines, names := map[string]string{}, []string{}
	for _, c := range parent.Commands() {
		if c.IsAvailableCommand() {
			lines[c.Name()] = fmt.Sprintf("  %-11s %s\n", c.Name(), c.Short)
			names = append(names, c.Name())
		}
	}
	groups := commandGroups
	if parent.HasParent() {
		groups = []helpGroup{{"Available Commands", strings.Join(names, " ")}}
	}
	var text strings.Builder
	for _, g := range groups {
		text.WriteString("\n" + g.title + ":\n")
		for name := range strings.FieldsSeq(g.names) {
			text.WriteString(lines[name])
		}
	}
	return text.String()
}

func formatFlags(c *cobra.Command) string {
	var own []*pflag.Flag
	for _, set := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
		set.VisitAll(func(f *pflag.Flag) { own = append(own, f) })
	}
	var groups strings.Builder
	for _, g := range flagGroups {
		var members []*pflag.Flag
		for name := range strings.FieldsSeq(g.names) {
			if f := c.Flag(name); f != nil {
				members = append(members, f)
			}
		}
		if len(members) < minFlagsOfGroup {
			continue
		}
		own = slices.DeleteFunc(own, func(f *pflag.Flag) bool { return slices.Contains(members, f) })
		if g.title == connectionTitle {
			groups.WriteString(formatConnectionSection(members))
		} else {
			groups.WriteString(formatFlagSection(g.title, members))
		}
	}
	slices.SortStableFunc(own, func(a, b *pflag.Flag) int { return cmp.Compare(rankFlag(c, a), rankFlag(c, b)) })
	return formatFlagSection("Flags", own) + groups.String()
}

// formatConnectionSection only names the flags that "bakewatch help connection" describes, because most commands have them.
func formatConnectionSection(flags []*pflag.Flag) string {
	var shared []string
	var own pflag.FlagSet
	for _, f := range flags {
		switch {
		case f.Hidden:
		case f.Name == "key":
			own.AddFlag(f)
		default:
			shared = append(shared, "--"+f.Name)
		}
	}
	return formatHelpSection(connectionTitle, "  "+strings.Join(shared, ", ")+": see bakewatch help connection\n"+own.FlagUsages())
}

// newConnectionTopic is a page of the help, and no command.
func newConnectionTopic() *cobra.Command {
	example := new(Program).addConnectionFlags(&cobra.Command{})
	return &cobra.Command{Use: "connection", Short: "How commands reach the daemon", Long: connectionHelp + formatHelpSection("Flags", example.Flags().FlagUsages())}
}

// suggestOnlyOurName keeps a word of another tool from being taken for a typo, as ack would be for arm.
func suggestOnlyOurName(root *cobra.Command, args []string) {
	for _, theirs := range namesInOtherTools {
		if len(args) > 0 && slices.Contains(theirs, args[0]) {
			root.SuggestionsMinimumDistance = 1
		}
	}
}

// rankFlag puts the flags of the usage line first, and those of every command last.
func rankFlag(c *cobra.Command, f *pflag.Flag) int {
	switch {
	case slices.Contains(strings.Fields(c.Use), "--"+f.Name):
		return -1
	case f.Name == "help" || f.Name == "output":
		return 1
	}
	return 0
}

func formatFlagSection(title string, flags []*pflag.Flag) string {
	var set pflag.FlagSet // keeps their order
	for _, f := range flags {
		set.AddFlag(f)
	}
	return formatHelpSection(title, set.FlagUsages())
}
