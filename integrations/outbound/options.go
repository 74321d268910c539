package outbound

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/prometheus/common/config"

	"github.com/bakewatch/bakewatch/internal/userfile"
	"github.com/bakewatch/bakewatch/rules"
)

// TLSOptions is the `tls` table of everything that calls out.
type TLSOptions struct {
	CAFile     string `toml:"ca_file" json:"ca_file,omitempty" doc:"CAs to trust instead of the system's, as PEM."`
	CertFile   string `toml:"cert_file" json:"cert_file,omitempty" doc:"Client certificate, as PEM. Read again for every connection."`
	KeyFile    string `toml:"key_file" json:"key_file,omitempty" doc:"Key of the client certificate, as PEM."`
	ServerName string `toml:"server_name" json:"server_name,omitempty" doc:"Name to expect in the server's certificate. Default: the URL's host."`
}

// Check checks the options, which may be nil.
func (t *TLSOptions) Check() error {
	if t != nil && (t.CertFile == "") != (t.KeyFile == "") {
		return &rules.ConfigKeyError{
			Key: "tls", Err: errors.New("cert_file and key_file belong together"), Hint: "set both, or neither",
		}
	}
	return nil
}

// LoadConfig reads the certificates. Without options it trusts the system's authorities.
func (t *TLSOptions) LoadConfig() (*tls.Config, error) {
	if t == nil {
		return &tls.Config{MinVersion: tls.VersionTLS12}, nil
	}
	loaded, err := config.NewTLSConfig(&config.TLSConfig{
		CARef: t.CAFile, CertRef: t.CertFile, KeyRef: t.KeyFile, ServerName: t.ServerName,
		MinVersion: tls.VersionTLS12,
	}, config.WithSecretManager(userfile.Secrets{}))
	if err != nil {
		return nil, fmt.Errorf("tls: %w", err)
	}
	return loaded, nil
}

// DecodeAndCheckRollbackOptions reads a plan's `with` and checks it. Unknown keys are errors.
func DecodeAndCheckRollbackOptions(with map[string]any, into rules.ComponentOptions) error {
	if len(with) > 0 {
		text, err := json.Marshal(with)
		if err != nil {
			return fmt.Errorf("with: %w", err)
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(into); err != nil {
			return fmt.Errorf("with: %w", err)
		}
	}
	if err := into.Check(); err != nil {
		return fmt.Errorf("with: %w", err)
	}
	return nil
}
