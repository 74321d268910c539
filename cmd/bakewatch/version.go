package main

import (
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
}

func (b buildInfo) String() string {
	return "bakewatch " + version.Build{Version: b.Version, Revision: b.Revision}.Describe(b.GoVersion, b.OS+"/"+b.Arch)
}

func readBuildInfo() buildInfo {
	build := version.Current()
	return buildInfo{Version: build.Version, Revision: build.Revision, GoVersion: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH}
}

func newVersionCommand(p *cliProgram) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version of Bakewatch",
		Args:  requireExactArguments(),
		RunE: p.toCobraRunFunc(func(*cobra.Command, []string) error {
			b := readBuildInfo()
			if p.outputFormat == outputFormatJSON {
				return p.printJSON(b)
			}
			p.newTerminalPrinter().printLine(noStyle, "%s", b.String())
			return nil
		}),
	}
}
