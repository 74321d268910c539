package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// defaultHTTPAddress is the default of the daemon's [http] listen.
const defaultHTTPAddress = "127.0.0.1:9595"

func newHealthCommand(p *Program) *cobra.Command {
	question := healthCheckRequest{daemonHTTPAddress: daemonHTTPAddress{baseURL: "http://" + defaultHTTPAddress}}
	file := ""
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check the daemon on this machine, for container health checks",
		Long: `Check over HTTP that the daemon on this machine runs. Exits 0 if it does, otherwise 1. A daemon that
asks for a certificate counts as running.

With --ready, its API must also answer, its store must be there, and no service's journal entries may be damaged.
A standby is ready while the active replica answers.`,
		Args: requireExactArguments(),
		RunE: p.toCobraRunFunc(func(cmd *cobra.Command, _ []string) error {
			isUnnamed := file == "" && !cmd.Flags().Changed("url")
			if isUnnamed && fileExists(DefaultDaemonConfigFile) {
				file = DefaultDaemonConfigFile
			}
			if file != "" {
				question.daemonHTTPAddress = p.httpAddressFromConfigFileOrDefault(file)
			}
			return p.checkHealth(cmd.Context(), question)
		}),
	}
	cmd.Flags().StringVar(&question.baseURL, "url", question.baseURL, "URL of the daemon")
	cmd.Flags().StringVarP(&file, "config", "c", "", "read the URL from this config file (default bakewatch.toml, if it exists here)")
	cmd.Flags().BoolVar(&question.requiresReadiness, "ready", false, "also check that it is ready")
	cmd.MarkFlagsMutuallyExclusive("url", "config")
	return cmd
}

// healthCheckTimeout is shorter than the usual timeout of a container's health check.
const healthCheckTimeout = 4 * time.Second

type healthCheckRequest struct {
	daemonHTTPAddress
	requiresReadiness bool
}

func (q healthCheckRequest) endpointURL() string {
	if q.requiresReadiness {
		return q.baseURL + "/-/ready"
	}
	return q.baseURL + "/-/healthy"
}

// isHealthyStatus accepts a daemon that asks for a certificate, unless its readiness is checked.
func (q healthCheckRequest) isHealthyStatus(status int) bool {
	return status == http.StatusOK || !q.requiresReadiness && status == http.StatusForbidden
}

func (p *Program) checkHealth(ctx context.Context, q healthCheckRequest) error {
	ctx, cancel := context.WithTimeout(ctx, healthCheckTimeout)
	defer cancel()
	status, said, err := q.fetchWithHTTPFallback(ctx, q.endpointURL())
	switch {
	case !q.requiresReadiness && isTLSAlertFromServer(err):
		status, said = http.StatusForbidden, "The daemon runs and asks for a client certificate."
	case err != nil:
		return withErrorHint(err, "check that the daemon runs, and that --url matches [http] listen in its file")
	}
	if err := p.printHealthResponse(q.isHealthyStatus(status), status, said); err != nil {
		return err
	}
	if q.isHealthyStatus(status) {
		return nil
	}
	return fmt.Errorf("%s returned status %d", q.endpointURL(), status)
}

func (p *Program) printHealthResponse(well bool, status int, said string) error {
	if p.outputFormat != outputFormatJSON {
		p.newTerminalPrinter().printLine(noStyle, "%s", said)
		return nil
	}
	return p.printJSON(struct {
		OK     bool   `json:"ok"`
		Status int    `json:"status"`
		Said   string `json:"said"`
	}{well, status, said})
}

// fetchWithHTTPFallback falls back from HTTPS to HTTP if the address is from the daemon's file, because a
// web_config_file may set a password without TLS.
func (a daemonHTTPAddress) fetchWithHTTPFallback(ctx context.Context, url string) (status int, said string, err error) {
	status, said, err = fetchStatusAndBody(ctx, a.newHTTPClientWithoutLocalCertCheck(), url)
	if rest, found := strings.CutPrefix(url, "https:"); found && a.isFromConfigFile && errors.Is(err, http.ErrSchemeMismatch) {
		return fetchStatusAndBody(ctx, a.newHTTPClientWithoutLocalCertCheck(), "http:"+rest)
	}
	return status, said, err
}

func fetchStatusAndBody(ctx context.Context, client *http.Client, url string) (status int, said string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 4096))
	return response.StatusCode, strings.TrimSpace(string(body)), err
}
