package web

import (
	"cmp"
	"errors"
	"path/filepath"

	toolkit "github.com/prometheus/exporter-toolkit/web"
	"go.yaml.in/yaml/v2"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// validateWebConfig adds limits to the toolkit's checks, and names the encoding of certificates that it can't read.
func validateWebConfig(file string) error {
	text, err := userfile.ReadText(file, userfile.MaxYAML)
	if err != nil {
		return err
	}
	var config struct {
		TLS struct {
			Cert string `yaml:"cert_file"`
			Key  string `yaml:"key_file"`
			CA   string `yaml:"client_ca_file"`
		} `yaml:"tls_server_config"`
	}
	_ = yaml.Unmarshal(text, &config) // the toolkit reports it
	var encodingErr error
	for _, path := range []string{config.TLS.Cert, config.TLS.Key, config.TLS.CA} {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(file), path)
		}
		if err := userfile.CheckSize(path, userfile.MaxPEM); err != nil {
			return err
		}
		encodingErr = cmp.Or(encodingErr, userfile.CheckPlain(path, userfile.MaxPEM))
	}
	if err := toolkit.Validate(file); err != nil {
		return errors.Join(err, encodingErr)
	}
	return nil
}
