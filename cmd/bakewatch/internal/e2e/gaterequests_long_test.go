//go:build long

package e2e

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/expr-lang/expr"

	"github.com/bakewatch/bakewatch/internal/testkit"
)

// gateResult is what a tool makes of one response.
type gateResult string

const (
	gateSucceeds gateResult = "succeeds"
	gateFails    gateResult = "fails"
	gateRetries  gateResult = "retries"
)

// send makes a request as the controllers of Kargo, Argo Rollouts and Flagger do. Without a response, the status is 0.
func (g gateSetup) send(t testing.TB, method, url string, header http.Header, body string) (status int, replyHeader http.Header, reply []byte) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), cmp.Or(method, http.MethodGet), url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header = header
	roots := x509.NewCertPool()
	if g.caFile != "" {
		roots.AppendCertsFromPEM([]byte(readTestFile(t, g.caFile)))
	}
	client := http.Client{Timeout: testkit.Patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, nil
	}
	defer response.Body.Close()
	reply, _ = io.ReadAll(response.Body)
	return response.StatusCode, response.Header, reply
}

// judgeByExpressions uses the language of Kargo and Argo Rollouts. In both, a failure wins.
func judgeByExpressions(t testing.TB, success, failure string, variables map[string]any) gateResult {
	t.Helper()
	isTrue := func(expression string) bool {
		value, err := expr.Eval(expression, variables)
		if err != nil {
			t.Fatal(err)
		}
		return value == true
	}
	switch {
	case isTrue(failure):
		return gateFails
	case isTrue(success):
		return gateSucceeds
	}
	return gateRetries
}

// kargoStep is a promotion step of the kind http, as of Kargo 1.11.
type kargoStep struct {
	Retry struct {
		ErrorThreshold int `yaml:"errorThreshold"`
		Timeout        string
	}
	Config struct {
		Method, URL, Body string
		Headers           []struct{ Name, Value string }
		QueryParams       []struct{ Name, Value string } `yaml:"queryParams"`
		Success           string                         `yaml:"successExpression"`
		Failure           string                         `yaml:"failureExpression"`
	}
}

var kargoExpressionPattern = regexp.MustCompile(`\$\{\{.*? \}\}`)

// fillInForKargo evaluates the expressions in a value of a step.
func (g gateSetup) fillInForKargo(t testing.TB, text, token string) string {
	t.Helper()
	type image struct {
		RepoURL string `json:"repoURL"`
		Tag     string `json:"tag"`
	}
	variables := map[string]any{
		"ctx":       map[string]string{"project": "retail", "stage": "production", "promotion": "production.1"},
		"secret":    func(string) map[string]string { return map[string]string{"token": token} },
		"imageFrom": func(repository string) image { return image{repository, g.version} },
		"quote": func(value any) string {
			quoted, _ := json.Marshal(value)
			return strings.Trim(string(quoted), `"`)
		},
	}
	return kargoExpressionPattern.ReplaceAllStringFunc(text, func(expression string) string {
		value, err := expr.Eval(expression[len("${{"):len(expression)-len("}}")], variables)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(value)
	})
}

// The steps for Kargo, and where they are.
var (
	kargoReady    = kargoStepRef{"kargo.yaml", 0}
	kargoVerdict  = kargoStepRef{"kargo.yaml", 1}
	kargoAnnounce = kargoStepRef{"../example/tools/kargo.yaml", 0}
)

type kargoStepRef struct {
	file  string
	index int
}

// runKargoStep tries a step once.
func (g gateSetup) runKargoStep(t testing.TB, ref kargoStepRef) gateResult {
	t.Helper()
	text, token := g.readTemplate(t, ref.file)
	step := decodeTestYAML[[]kargoStep](t, strings.Replace(text, "/events/kargo", "/events/pipeline-token", 1))[ref.index]
	if step.Retry.Timeout == "" {
		t.Errorf("%v could be retried for ever", ref)
	}
	header, address := http.Header{}, step.Config.URL
	for _, h := range step.Config.Headers {
		header.Add(h.Name, g.fillInForKargo(t, h.Value, token))
	}
	for _, p := range step.Config.QueryParams {
		separator := "?"
		if strings.Contains(address, "?") {
			separator = "&"
		}
		address += separator + p.Name + "=" + g.fillInForKargo(t, p.Value, token)
	}
	status, replyHeader, reply := g.send(t, step.Config.Method, address, header, g.fillInForKargo(t, step.Config.Body, token))
	switch {
	case status == 0 && step.Retry.ErrorThreshold > 1:
		return gateRetries
	case status == 0:
		return gateFails
	}
	var body any = map[string]any{}
	if strings.HasPrefix(replyHeader.Get("Content-Type"), "text/plain") && len(reply) > 0 {
		body = string(reply)
	} else {
		_ = json.Unmarshal(reply, &body)
	}
	response := map[string]any{"status": int64(status), "header": replyHeader.Get, "body": body}
	return judgeByExpressions(t, step.Config.Success, step.Config.Failure, map[string]any{"response": response})
}

// runArgoAnalysis takes one measurement of the AnalysisTemplate that waits for a verdict.
func (g gateSetup) runArgoAnalysis(t testing.TB) gateResult {
	t.Helper()
	text, token := g.readTemplate(t, "../../configs/kubernetes/analysistemplate.yaml")
	text = strings.NewReplacer("{{args.url}}", g.url, "{{args.token}}", token, "{{args.environment}}", "production", "{{args.revision}}", "", "{{args.stage}}", "").Replace(text)
	metric := decodeTestYAML[struct {
		Spec struct {
			Metrics []struct {
				Success  string `yaml:"successCondition"`
				Failure  string `yaml:"failureCondition"`
				Provider struct {
					Web struct {
						URL     string
						Headers []struct{ Key, Value string }
					}
				}
			}
		}
	}](t, text).Spec.Metrics[0]
	header := http.Header{}
	for _, h := range metric.Provider.Web.Headers {
		header.Set(h.Key, h.Value)
	}
	status, _, reply := g.send(t, http.MethodGet, metric.Provider.Web.URL, header, "")
	if status != http.StatusOK {
		return gateRetries
	}
	var answer struct{ Verdict string }
	_ = json.Unmarshal(reply, &answer)
	return judgeByExpressions(t, metric.Success, metric.Failure, map[string]any{"result": answer.Verdict})
}

// callFlaggersWebhooks calls the hooks that promote a canary or roll it back.
func (g gateSetup) callFlaggersWebhooks(t testing.TB) gateResult {
	t.Helper()
	text, _ := g.readTemplate(t, "../../configs/kubernetes/flagger-webhooks.yaml")
	hasPassed := map[string]bool{}
	for _, hook := range decodeTestYAML[struct{ Webhooks []struct{ Type, URL string } }](t, text).Webhooks {
		status, _, _ := g.send(t, http.MethodPost, hook.URL, http.Header{"Content-Type": {"application/json"}}, `{"phase": "Progressing"}`)
		hasPassed[hook.Type] = status != 0 && status <= http.StatusAccepted
	}
	switch {
	case hasPassed["rollback"]:
		return gateFails
	case hasPassed["confirm-promotion"]:
		return gateSucceeds
	}
	return gateRetries
}

// askForVerdicts returns what each tool makes of the verdict after a deployment.
func (g gateSetup) askForVerdicts(t testing.TB) map[string]gateResult {
	t.Helper()
	return map[string]gateResult{"Kargo": g.runKargoStep(t, kargoVerdict), "Argo Rollouts": g.runArgoAnalysis(t), "Flagger": g.callFlaggersWebhooks(t)}
}
