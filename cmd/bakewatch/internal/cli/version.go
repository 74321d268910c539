package cli

import (
	"context"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/internal/version"
)

type buildInfo struct {
	Version   string `json:"version"`
	Revision  string `json:"revision,omitempty"`
	GoVersion string `json:"go"`
	OS        string `json:"os"`
	Arch      string `json:"arch"`

	Daemon *version.Build `json:"daemon,omitempty"` // only with --daemon
}

func (b buildInfo) String() string {
	return "bakewatch " + version.Build{Version: b.Version, Revision: b.Revision}.Describe(b.GoVersion, b.OS+"/"+b.Arch)
}

func readBuildInfo() buildInfo {
	build := version.Current()
	return buildInfo{Version: build.Version, Revision: build.Revision, GoVersion: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
}

func newVersionCommand(p *Program) *cobra.Command {
	var asksDaemon bool
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version of Bakewatch",
		Example: "  bakewatch version --daemon",
		Args:    requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			if !asksDaemon {
				return p.printBuildInfo(readBuildInfo())
			}
			return p.withDaemonClient(cmd.Context(), func(daemon *daemonClient) error { return p.printBothBuilds(cmd.Context(), daemon) })
		}),
	}
	cmd.Flags().BoolVar(&asksDaemon, "daemon", false, "also print that of the running daemon; of several partitions, the oldest")
	return p.addConnectionFlags(cmd)
}

func (p *Program) printBothBuilds(ctx context.Context, daemon *daemonClient) error {
	build, err := fetchDaemonBuild(ctx, daemon.desk)
	if err != nil {
		return err
	}
	b := readBuildInfo()
	b.Daemon = &build
	return p.printBuildInfo(b)
}

func (p *Program) printBuildInfo(b buildInfo) error {
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(b)
	}
	printer := p.newTerminalPrinter()
	printer.printLine(noStyle, "%s", b.String())
	if b.Daemon != nil {
		printer.printLine(noStyle, "daemon %s", b.Daemon.Describe())
	}
	return nil
}
