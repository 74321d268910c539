package cli

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

type daemonHTTPAddress struct {
	baseURL          string
	isFromConfigFile bool
}

// newHTTPClientWithoutLocalCertCheck returns a client without certificate checks and proxies if the address is from the
// daemon's file. Such an address is on this machine, the certificate is for the daemon's public name,
// and the request has no secrets.
func (a daemonHTTPAddress) newHTTPClientWithoutLocalCertCheck() *http.Client {
	if !a.isFromConfigFile {
		return http.DefaultClient
	}
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true},
	}}
}

// httpAddressFromConfigFileOrDefault returns the default address if the file can't be read, so that editing it doesn't
// make a running daemon look unhealthy.
func (p *Program) httpAddressFromConfigFileOrDefault(file string) daemonHTTPAddress {
	a, err := readHTTPAddressFromConfigFile(file)
	if err != nil {
		fmt.Fprintf(p.stderr, "bakewatch: %s; using the default address %s\n", replaceUnprintable(err.Error()), defaultHTTPAddress)
		return daemonHTTPAddress{baseURL: "http://" + defaultHTTPAddress}
	}
	return a
}

// readHTTPAddressFromConfigFile ignores errors in other parts of the file.
func readHTTPAddressFromConfigFile(file string) (daemonHTTPAddress, error) {
	var daemon struct {
		HTTP struct {
			Listen        string `toml:"listen"`
			WebConfigFile string `toml:"web_config_file"`
		} `toml:"http"`
	}
	if err := userfile.DecodeTOML(file, &daemon); err != nil {
		return daemonHTTPAddress{}, err
	}
	host, port, err := net.SplitHostPort(cmp.Or(daemon.HTTP.Listen, defaultHTTPAddress))
	if err != nil {
		return daemonHTTPAddress{}, fmt.Errorf("[http] listen: %w", err)
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host = "localhost"
	}
	scheme := "http://"
	if daemon.HTTP.WebConfigFile != "" {
		scheme = "https://"
	}
	return daemonHTTPAddress{baseURL: scheme + net.JoinHostPort(host, port), isFromConfigFile: true}, nil
}

// isTLSAlertFromServer reports whether the server answered with a TLS alert, so it is running.
func isTLSAlertFromServer(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}
