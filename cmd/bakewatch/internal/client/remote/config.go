package remote

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strings"
	"unicode"

	"github.com/bakewatch/bakewatch/integrations/outbound"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// Config says where the daemon is, and who calls it. Only URL is required.
type Config struct {
	URL       string // may have a path prefix
	CAFile    string // replaces the system's certificates
	Partition string // if set, the daemon must be this partition

	Token    outbound.Secret // of a source, or a person's from OpenID
	User     string
	Password outbound.Secret
}

// Flags are what the command line says. They replace the environment's values.
type Flags struct{ URL, TokenFile, CAFile string }

// LoadConfig completes the flags from the environment, and reads the secrets. Empty variables count as unset.
func LoadConfig(flags Flags, getenv func(string) string) (cfg Config, err error) {
	cfg = Config{URL: cmp.Or(flags.URL, getenv("BAKEWATCH_URL")), CAFile: cmp.Or(flags.CAFile, getenv("BAKEWATCH_TLS_CA"))}
	if _, err := ParseURL(cfg.URL); err != nil {
		return cfg, err
	}
	if flags.TokenFile != "" {
		cfg.Token, err = readSecretFile("--token-file", flags.TokenFile)
		return cfg, err
	}
	cfg.User = getenv("BAKEWATCH_USER")
	if cfg.Token, err = readSecret("BAKEWATCH_TOKEN", getenv); err != nil {
		return cfg, err
	}
	if cfg.Password, err = readSecret("BAKEWATCH_PASSWORD", getenv); err != nil {
		return cfg, err
	}
	switch {
	case cfg.User != "" && !cfg.Token.IsZero():
		return cfg, errors.New("both a token and $BAKEWATCH_USER are set: keep one")
	case (cfg.User == "") != cfg.Password.IsZero():
		return cfg, errors.New("a login needs both $BAKEWATCH_USER, and $BAKEWATCH_PASSWORD or $BAKEWATCH_PASSWORD_FILE")
	}
	return cfg, nil
}

// readSecret reads the variable NAME, or the file in NAME_FILE.
func readSecret(name string, getenv func(string) string) (outbound.Secret, error) {
	value, file := getenv(name), getenv(name+"_FILE")
	switch {
	case value != "" && file != "":
		return outbound.Secret{}, fmt.Errorf("both $%s and $%[1]s_FILE are set: keep one", name)
	case file != "":
		return readSecretFile("$"+name+"_FILE", file)
	case value != "":
		return parseSecret("$"+name, userfile.Decode([]byte(value))) // it may have been filled from a file
	}
	return outbound.Secret{}, nil
}

func readSecretFile(origin, file string) (outbound.Secret, error) {
	text, err := userfile.ReadText(file, userfile.MaxSecret)
	if missing, ok := errors.AsType[*fs.PathError](err); ok { // the name may be the secret, in the wrong place
		return outbound.Secret{}, fmt.Errorf("%s must name a file that you can read: %w", origin, missing.Err)
	}
	if err != nil {
		return outbound.Secret{}, fmt.Errorf("%s: %w", origin, err)
	}
	return parseSecret("the file of "+origin, text)
}

func parseSecret(origin string, text []byte) (outbound.Secret, error) {
	value := strings.TrimSpace(string(text))
	if value == "" || strings.ContainsFunc(value, unicode.IsControl) {
		return outbound.Secret{}, fmt.Errorf("%s must have the secret, on one line", origin)
	}
	return outbound.NewSecret(value), nil
}

// ParseURL returns the daemon's address without a slash at the end. Its errors quote nothing, because a URL may hold a secret.
func ParseURL(text string) (string, error) {
	address, err := url.Parse(strings.TrimSpace(text))
	switch {
	case err != nil, address.Scheme != "http" && address.Scheme != "https", address.Hostname() == "":
		return "", errors.New("the daemon's URL must look like https://bakewatch.example.com or http://127.0.0.1:9595")
	case address.User != nil, address.RawQuery != "", address.ForceQuery, address.Fragment != "":
		return "", errors.New("the daemon's URL must have no user, password, ? or #: put a token into $BAKEWATCH_TOKEN")
	}
	return strings.TrimRight(address.String(), "/"), nil
}

func (cfg Config) authorization() string {
	switch {
	case !cfg.Token.IsZero():
		return "Bearer " + cfg.Token.Reveal()
	case cfg.User != "":
		return "Basic " + base64.StdEncoding.EncodeToString([]byte(cfg.User+":"+cfg.Password.Reveal()))
	}
	return ""
}

func (cfg Config) loadTLS() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if cfg.CAFile == "" {
		return config, nil
	}
	if strings.Contains(cfg.CAFile, "-----BEGIN") {
		return nil, errors.New("--tls-ca and $BAKEWATCH_TLS_CA take the name of a file, not its text")
	}
	text, err := userfile.ReadText(cfg.CAFile, userfile.MaxPEM)
	if err != nil {
		return nil, fmt.Errorf("read the CA certificates: %w", err)
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s has no certificate in PEM format", cfg.CAFile)
	}
	return config, nil
}
