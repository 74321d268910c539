package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/integrations/nats/signing"
)

func newKeyCommandWithSubcommands(p *Program) *cobra.Command {
	return newCommandGroup("key", "Create keys, and sign and check messages", newGenerateKeyCommand(p), newSignMessageCommand(p), newVerifyMessageCommand(p), newReplaceKeysCommand(p))
}

const defaultNewKeyFile = "bakewatch.nk"

func newGenerateKeyCommand(p *Program) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "new",
		Short: "Create a key to sign votes, commands and events",
		Long: `Create a key to sign votes, commands and events. The secret key is written to a file that only you can
read. Add the public key, which is printed, to the config file.`,
		Example: `  bakewatch key new --out ana.nk
  bakewatch answer checkout keep --key ana.nk`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(*cobra.Command, []string) error {
			key, err := signing.GenerateKey()
			if err != nil {
				return err
			}
			if err := writeNewPrivateKeyFile(key, file); err != nil {
				return err
			}
			return p.printNewPublicKey(key, file)
		}),
	}
	cmd.Flags().StringVar(&file, "out", defaultNewKeyFile, "file for the secret key")
	return cmd
}

// writeNewPrivateKeyFile writes the secret key to a new file that only the user can read.
func writeNewPrivateKeyFile(key signing.PrivateKey, file string) error {
	seed, err := key.Seed()
	if err != nil {
		return err
	}
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return withErrorHint(fmt.Errorf("%s already exists", file), "name another file with --out")
	}
	if err != nil {
		return err
	}
	_, err = out.Write(append(seed, '\n'))
	return errors.Join(err, out.Sync(), out.Close())
}

func (p *Program) printNewPublicKey(key signing.PrivateKey, file string) error {
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(struct {
			Key  string `json:"key"`
			File string `json:"file"` // of the secret key
		}{key.PublicKey(), file})
	}
	out := p.newTerminalPrinter()
	for _, line := range []string{
		key.PublicKey(),
		"",
		"# The secret key is in " + file + ". For a person, add to the config file:",
		"[person.NAME]",
		`nkeys = ["` + key.PublicKey() + `"]`,
		"",
		"# For a pipeline that announces deployments:",
		"[trust.announcer.NAME]",
		`nkeys    = ["` + key.PublicKey() + `"]`,
		`services = ["SERVICE"]`,
	} {
		out.printLine(noStyle, "%s", line)
	}
	return nil
}
