package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bakewatch/bakewatch/integrations/nats/events"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// messageEnvelopeOptions are the flags that describe a message.
type messageEnvelopeOptions struct {
	clusterName, subject string
	headerLines          []string // NAME: VALUE
	signatureHeadersFile string
}

func newSignMessageCommand(p *Program) *cobra.Command {
	var l messageEnvelopeOptions
	cmd := &cobra.Command{
		Use:   "sign [FILE]",
		Short: "Sign a message from a file or stdin, and print its headers",
		Long: `Sign a message from a file or stdin, and print the headers to send with it. The signature is valid for
one message, for five minutes.

To sign in your own code, join these parts as netstrings:

  1. bakewatch-signature-v1
  2. the daemon's cluster for requests on bakewatch.api.>, empty for events
  3. the subject under which the stream stores the message
  4. Bakewatch-Id: 1 to 64 letters, digits, _ and -, unique for each message
  5. Bakewatch-Time, in RFC 3339
  6. the headers content-type and ce-… (also if written ce_…): lower-case name and value of each
     as netstrings, sorted by name
  7. the body, byte for byte

Bakewatch-Signature is their ed25519 signature in padded base64, and Bakewatch-Key the public nkey.`,
		Example: `  bakewatch key sign --key ci.nk --subject deployments.production.checkout event.json
  bakewatch key sign --key ana.nk --subject bakewatch.api.arm --cluster main <<< '{}'`,
		Args: cobra.MaximumNArgs(1),
		RunE: p.toCobraRunFunc(func(_ *cobra.Command, args []string) error {
			if p.signingKeyFile == "" {
				return newUsageError("no key: name it with --key FILE or $%s", signingKeyFileEnvVar)
			}
			if err := p.loadSigningKey(); err != nil {
				return err
			}
			m, _, err := p.readSignedMessageParts(l, args)
			if err != nil {
				return err
			}
			headers, err := p.signingKey.Sign(m, p.now())
			if err != nil {
				return err
			}
			return p.printSignatureHeaders(headers)
		}),
	}
	p.addSigningKeyFlag(cmd)
	l.addFlags(cmd)
	return cmd
}

func newVerifyMessageCommand(p *Program) *cobra.Command {
	var l messageEnvelopeOptions
	var by string
	cmd := &cobra.Command{
		Use:   "verify [FILE]",
		Short: "Check who signed a message from a file or stdin",
		Long: `Check who signed a message from a file or stdin. Exits 1 if the signature is invalid. It also says
whether the signature is too old for a daemon, which accepts it for five minutes.`,
		Example: `  bakewatch key verify --subject deployments.production.checkout --headers signature.txt event.json`,
		Args:    cobra.MaximumNArgs(1),
		RunE: p.toCobraRunFunc(func(_ *cobra.Command, args []string) error {
			if by != "" && !signing.IsPublicKey(by) {
				return newUsageError("--by isn't a public user key (U…)") // don't print it: it may be the secret key
			}
			m, headers, err := p.readSignedMessageParts(l, args)
			if err != nil {
				return err
			}
			signed, err := signing.VerifySignature(m, headers)
			switch {
			case err != nil:
				return withErrorHint(err, "the signature covers subject, cluster, time, ID, body, and the headers content-type and ce-…")
			case by != "" && signed.PublicKey != by:
				return fmt.Errorf("the message was signed by %s, not by %s", signed.PublicKey, by)
			}
			return p.printVerifiedSignature(signed)
		}),
	}
	l.addFlags(cmd)
	cmd.Flags().StringVar(&l.signatureHeadersFile, "headers", "", "file with the headers, as key sign prints them")
	cmd.Flags().StringVar(&by, "by", "", "expected public key (default: any)")
	return cmd
}

func (l *messageEnvelopeOptions) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&l.subject, "subject", "", "NATS subject of the message (required)")
	cmd.Flags().StringVar(&l.clusterName, "cluster", "", "cluster name of the daemon, for a request to bakewatch.api")
	cmd.Flags().StringArrayVar(&l.headerLines, "header", nil, "header of the message, as NAME: VALUE; can be repeated")
	_ = cmd.MarkFlagRequired("subject") // fails only for an unknown flag
}

// readSignedMessageParts returns the signed parts of a message, and all its headers.
func (p *Program) readSignedMessageParts(l messageEnvelopeOptions, args []string) (m signing.SignedContent, headers map[string][]string, err error) {
	if headers, err = l.parseHeadersFromFlagsAndFile(); err != nil {
		return m, nil, err
	}
	attributes, err := events.CloudEventHeadersByLowerCaseName(headers)
	if err != nil {
		return m, nil, err
	}
	body, err := p.readFileOrStdin(args)
	return signing.SignedContent{Cluster: l.clusterName, Subject: l.subject, Headers: attributes, Body: body}, headers, err
}

func (p *Program) readFileOrStdin(args []string) ([]byte, error) {
	if len(args) == 0 || args[0] == "-" {
		return userfile.ReadAll("standard input", p.stdin, events.MaxMessageBytes)
	}
	return userfile.ReadBytes(args[0], events.MaxMessageBytes)
}

// parseHeadersFromFlagsAndFile reads headers such as "NAME: VALUE". The file has one in each line.
func (l messageEnvelopeOptions) parseHeadersFromFlagsAndFile() (map[string][]string, error) {
	lines := l.headerLines
	if l.signatureHeadersFile != "" {
		text, err := userfile.ReadText(l.signatureHeadersFile, userfile.MaxSecret)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line != "" {
				lines = append(lines, line)
			}
		}
	}
	headers := map[string][]string{}
	for _, line := range lines {
		name, value, ok := strings.Cut(line, ":")
		if !ok || name == "" {
			return nil, newUsageError("invalid header %q: write NAME: VALUE", line)
		}
		headers[name] = append(headers[name], strings.TrimSpace(value))
	}
	return headers, nil
}

func (p *Program) printSignatureHeaders(headers map[string][]string) error {
	flat := map[string]string{}
	for _, name := range signing.HeaderNames() {
		flat[name] = headers[name][0]
	}
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(flat)
	}
	for _, name := range signing.HeaderNames() {
		p.newTerminalPrinter().printLine(noStyle, "%s: %s", name, flat[name])
	}
	return nil
}

func (p *Program) printVerifiedSignature(signed signing.VerifiedSignature) error {
	stale := signed.CheckFreshness(p.now())
	if p.outputFormat == outputFormatJSON {
		return p.printJSON(struct {
			signing.VerifiedSignature
			Fresh bool `json:"fresh"` // a daemon would accept it now
		}{signed, stale == nil})
	}
	out := p.newTerminalPrinter()
	out.printLine(greenStyle, "Signed by %s at %s, ID %s", signed.PublicKey, signed.SignedAt.Format("2006-01-02 15:04:05 MST"), signed.MessageID)
	if errors.Is(stale, signing.ErrWrongSignatureTime) {
		out.printLine(yellowStyle, "A daemon wouldn't accept it now: %s", stale)
	}
	return nil
}
