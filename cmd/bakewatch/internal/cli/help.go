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

The manual begins with README.md. You find it beside this program in the archive,
or in /usr/share/doc/bakewatch if you installed the deb or rpm package.`

// helpGroup is a heading, and the names that stand under it, separated by spaces.
type helpGroup struct{ title, names string }

var commandGroups = []helpGroup{
	{"Your first day, in this order", "demo try check run announce show"},
	{"On call", "list explain answer rollback cancel wrong disarm arm tail"},
	{"For pipelines", "ready evidence override wait pass"},
	{"Plans and reports", "init test replay rules report"},
	{"Running the daemon", "health notify dead journal backup restore key version completion"},
}

// flagGroups are those that several commands share, or that few people need. A command's other flags come first.
var flagGroups = []helpGroup{
	{"Canaries, blue-green and feature flags", "strategy stage slot flag cohort"},
	{"Release notes and reports", "notes change goal risk known-issue user-instructions internal-instructions link owner committed-at planned-at"},
	{"Recordings", "incidents bake every false-alarms history interval"},
	{"Connection to the daemon", "url token-file tls-ca config store nats creds nkey js-domain cluster key"},
}

// minFlagsOfGroup keeps a command's own --stage or --config among its flags.
const minFlagsOfGroup = 4

// namesInOtherTools are suggested after an unknown command. They are no aliases, because their effects differ.
var namesInOtherTools = map[string][]string{
	"list":     {"status"},
	"show":     {"status", "describe"},
	"disarm":   {"pause"},
	"arm":      {"resume"},
	"answer":   {"promote", "approve"},
	"announce": {"promote"},
	"rollback": {"undo", "abort"},
	"check":    {"validate", "lint"},
}

func setUpHelp(root *cobra.Command) {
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
		if len(members) >= minFlagsOfGroup {
			groups.WriteString(formatFlagSection(g.title, members))
			own = slices.DeleteFunc(own, func(f *pflag.Flag) bool { return slices.Contains(members, f) })
		}
	}
	slices.SortStableFunc(own, func(a, b *pflag.Flag) int { return cmp.Compare(rankFlag(c, a), rankFlag(c, b)) })
	return formatFlagSection("Flags", own) + groups.String()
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
