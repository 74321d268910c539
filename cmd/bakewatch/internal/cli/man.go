package cli

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

func newManCommand(p *Program) *cobra.Command {
	return &cobra.Command{
		Use:    "man FOLDER",
		Short:  "Write a man page for each command",
		Hidden: true, // for those who build packages
		Args:   requireExactArguments("FOLDER"),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			convertHelpToMarkdown(cmd.Root())
			return doc.GenManTree(cmd.Root(), &doc.GenManHeader{Source: "Bakewatch " + readBuildInfo().Version}, args[0])
		}),
	}
}

// convertHelpToMarkdown keeps the help's tables and signs, which cobra would take for Markdown.
func convertHelpToMarkdown(c *cobra.Command) {
	c.DisableAutoGenTag = true
	escape := strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, "[", `\[`).Replace
	paragraphs := strings.Split(c.Long, "\n\n")
	for i, text := range paragraphs {
		paragraphs[i] = escape(text)
		if strings.Contains(text, "  ") || strings.Contains(text, "\t") {
			paragraphs[i] = "```\n" + text + "\n```"
		}
	}
	c.Long = strings.Join(paragraphs, "\n\n")
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { f.Usage = escape(f.Usage) })
	for _, sub := range c.Commands() {
		convertHelpToMarkdown(sub)
	}
}
