package cli

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/remote"
)

// packagedConfigFile is where the deb, the rpm and the manual put the config file.
const packagedConfigFile = "/etc/bakewatch/bakewatch.toml"

// isCommandOfPerson is true of the commands that a page prints. Pipelines need a token, and not a person's login.
func (p *Program) isCommandOfPerson() bool {
	return p.command != nil && (p.takesPersonName() || p.command.Name() == "show" || p.command.Name() == "explain")
}

func (p *Program) takesPersonName() bool { return p.command.Flags().Lookup("as") != nil }

// formatCommandWithout returns the running command for a shell, without some of its flags.
func (p *Program) formatCommandWithout(leftOut ...string) string {
	words := slices.Concat(strings.Fields(p.command.CommandPath()), p.command.Flags().Args())
	p.command.Flags().Visit(func(f *pflag.Flag) {
		if !slices.Contains(leftOut, f.Name) {
			words = append(words, formatFlag(f)...)
		}
	})
	return formatShellCommand(nil, words)
}

func formatFlag(f *pflag.Flag) []string {
	name, value := "--"+f.Name, f.Value.String()
	list, isList := f.Value.(pflag.SliceValue)
	switch {
	case isList:
		return []string{name, strings.Join(list.GetSlice(), ",")}
	case f.Name == "nats" && strings.Contains(value, "@"): // it has a secret
		return []string{name, "URL"}
	case f.NoOptDefVal == "":
		return []string{name, value}
	case f.NoOptDefVal == value:
		return []string{name}
	}
	return []string{name + "=" + value}
}

func (p *Program) formatCommandWithName() string {
	return p.formatCommandWithout("as") + " --as NAME"
}

func (p *Program) formatCommandWithLogin() string {
	return "BAKEWATCH_USER=NAME BAKEWATCH_PASSWORD_FILE=FILE " + p.formatCommandWithout("as", "key")
}

func (p *Program) formatCommandForDaemonMachine() string {
	command := "sudo -u bakewatch " + p.formatCommandWithout("url", "tls-ca", "as") + " --config " + packagedConfigFile
	if p.takesPersonName() && !p.command.Flags().Changed("key") {
		command += " --as " + quoteForShell(cmp.Or(p.command.Flag("as").Value.String(), "NAME"))
	}
	return command
}

// suggestConnections returns further lines for a hint, if a person's command has named no daemon and found none.
func (p *Program) suggestConnections(to connectionOptions) string {
	flags := p.connectionFlagValues
	if !p.isCommandOfPerson() || to.storeDir == "" || flags.storeDir+flags.daemonConfigFile != "" {
		return ""
	}
	return "\nfrom another machine, with the dashboard's URL and your login: " + p.formatCommandWithLogin() + " --url URL" +
		"\non the daemon's machine: " + p.formatCommandForDaemonMachine()
}

// suggestLogin returns "" unless a person's command was refused because it sent no credentials.
func (p *Program) suggestLogin(err error) string {
	failure, isRemote := errors.AsType[*remote.Error](err)
	switch {
	case !isRemote || !p.isCommandOfPerson():
		return ""
	case failure.LacksCredentials:
		return "with your password in FILE: " + p.formatCommandWithLogin()
	case failure.DaemonLacksLogins:
		return "until then, on the daemon's machine: " + p.formatCommandForDaemonMachine()
	}
	return ""
}
