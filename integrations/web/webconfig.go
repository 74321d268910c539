package web

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	toolkit "github.com/prometheus/exporter-toolkit/web"
	"go.yaml.in/yaml/v2"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// CheckConfigFile reads a web config file as the server does at its start. It adds limits to the toolkit's checks, and
// names the encoding of certificates that it can't read.
func CheckConfigFile(file string) (usesTLS bool, err error) {
	text, err := userfile.ReadText(file, userfile.MaxYAML)
	if err != nil {
		return false, err
	}
	var config toolkit.Config
	_ = yaml.Unmarshal(text, &config) // the toolkit reports it
	tls := &config.TLSConfig
	tls.SetDirectory(filepath.Dir(file))
	paths := slices.DeleteFunc([]string{tls.TLSCertPath, tls.TLSKeyPath, tls.ClientCAs}, func(path string) bool { return path == "" })
	var encodingErr error
	for _, path := range paths {
		if err := userfile.CheckSize(path, userfile.MaxPEM); err != nil {
			return false, err
		}
		encodingErr = cmp.Or(encodingErr, userfile.CheckPlain(path, userfile.MaxPEM))
	}
	err = toolkit.Validate(file)
	if err == nil {
		return tls.IsEnabled(), nil
	}
	for _, path := range paths { // the toolkit doesn't wrap its errors, and check must know a missing file from a wrong one
		if _, readErr := userfile.ReadBytes(path, userfile.MaxPEM); readErr != nil && strings.Contains(err.Error(), path) {
			return false, fmt.Errorf("tls_server_config: %w", readErr)
		}
	}
	return false, errors.Join(err, encodingErr)
}
