package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/advise/scaffold"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	examplePrometheusURL = "http://prometheus:9090"
	phonePassword        = "a password"
)

// The config file and web.yml come from the README and from init, so that their instructions can't go stale.
func TestQuestionIsAnsweredFromAPhone(t *testing.T) {
	t.Parallel()
	prometheus := startTestPrometheusWithTarget(t)
	readme, err := os.ReadFile(repositoryRoot + "/README.md")
	testkit.StopOn(t, err)
	fromReadme := findGroup(t, "(?s)```toml daemon\n(.*?)```", string(readme)) + findGroup(t, "(?s)```toml daemon add\n(\\[http\\].*?)```", string(readme))
	fromInit := scaffold.RenderDaemonFile(scaffold.PrometheusAddress{URL: examplePrometheusURL})
	commentedSetting := regexp.MustCompile(`(?m)^# (\[|[\w.]+ += )`)
	for service, source := range map[string]struct{ config, instructions string }{
		"readme": {fromReadme, string(readme)},
		"init":   {commentedSetting.ReplaceAllString(fromInit, "$1"), fromInit},
	} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			f := newDaemonFixture(t, prometheus, service, daemonFixtureOptions{RequiresVote: true})
			f.fillInConfig(source.config, findGroup(t, `basic_auth_users: (\{.*?\})`, source.instructions))
			checked := f.expectResult(testShell{}, "check --offline --strict --config "+filepath.Join(f.Dir, "bakewatch.toml"), 0, "good plans: 1")
			if strings.Contains(checked.stdout, "phone") {
				t.Errorf("check has a note: %s", checked)
			}
			f.withStoppedDaemonStore(func(_ *nats.Conn, journal *nats.Journal) { f.writePassedDeploymentToJournal(journal) })
			phone := newTestPhone(t, startTestProxy(f, f.daemonOutput))
			f.startDaemon("")
			f.setLiveVersion("2.0.0")
			f.publishDeploymentEvent(newFinishedTestDeployment(service, "2.0.0"))

			link := f.awaitAnswerLink()
			page := phone.logInAndOpen(link)
			phone.pressButton(link, page, "roll-back")

			testkit.ExpectWithin(t, testkit.Patience, "the rollback runs", func() bool { return len(f.readPerformedRollbacks()) == 1 })
			if !slices.ContainsFunc(f.awaitJournal(), func(e watcher.Entry) bool { return e.Vote != nil && e.Vote.Person == "ana" }) {
				t.Error("the journal lacks ana's vote")
			}
		})
	}
}

func findGroup(t *testing.T, pattern, text string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no %s in\n%s", pattern, text)
	}
	return found[1]
}

// fillInConfig does what a reader does: it fills in addresses and hashes, and adds a pager, the script and a plan.
func (s *daemonFixture) fillInConfig(config, users string) {
	s.Helper()
	config = strings.NewReplacer(
		`"`+examplePrometheusURL+`"`, fmt.Sprintf("%q\nsettle = '500ms'", s.PrometheusURL),
		"https://bakewatch.example.com", "https://bakewatch.example.com/bakewatch", // the path of testProxy
		"[http]\n", "[http]\nlisten = '127.0.0.1:0'\n",
	).Replace(config)
	s.createOrReplaceDaemonFile("bakewatch.toml", config+`
[nats]
store  = "nats"
listen = "127.0.0.1:0"
[channel.pager]
use      = "webhook"
url_file = "pager.url"
`)
	hash, err := bcrypt.GenerateFromPassword([]byte(phonePassword), bcrypt.MinCost)
	testkit.StopOn(s.T, err)
	s.createOrReplaceDaemonFile("web.yml", "basic_auth_users: "+strings.ReplaceAll(users, "HASH", string(hash)))
	script := fmt.Sprintf("#!/bin/sh\nexec %q %q\n", s.ExecutorProgram, s.Dir)
	testkit.StopOn(s.T, os.WriteFile(filepath.Join(s.Dir, "rollback.sh"), []byte(script), 0o700))
	plan, err := os.ReadFile(filepath.Join(s.Dir, "plan.toml"))
	testkit.StopOn(s.T, err)
	testkit.WriteFile(s.T, filepath.Join(s.Dir, "plans", "plan.toml"), strings.Replace(string(plan), `"tool"`, `"deployer"`, 1))
}

func (s *daemonFixture) awaitAnswerLink() string {
	s.Helper()
	var question actions.Message
	testkit.ExpectWithin(s.T, testkit.Patience, "a question pages", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, m := range s.receivedNotifications {
			if m.Question != nil && m.Audience == actions.AudiencePage {
				question = m
			}
		}
		return question.Question != nil
	})
	link := question.Links[actions.AnswerLinkLabel]
	if link == "" {
		s.Fatalf("the page has no link to answer: %v", question.Links)
	}
	return link
}

// testPhone is ana's browser. Every host name leads to the proxy.
type testPhone struct {
	*testing.T
	client     *http.Client
	isLoggedIn bool
}

func newTestPhone(t *testing.T, proxy *testProxy) *testPhone {
	t.Helper()
	certificate, err := os.ReadFile(proxy.caFile)
	testkit.StopOn(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	address, err := url.Parse(proxy.url)
	testkit.StopOn(t, err)
	transport := &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, address.Host)
		},
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &testPhone{T: t, client: &http.Client{Transport: transport}}
}

// logInAndOpen gives the password only once the server asks for it.
func (p *testPhone) logInAndOpen(link string) (page string) {
	p.Helper()
	header, _ := p.send(http.MethodGet, link, nil, http.StatusUnauthorized)
	if !strings.HasPrefix(header.Get("WWW-Authenticate"), "Basic") {
		p.Fatalf("a browser wouldn't ask for a password: %v", header)
	}
	p.isLoggedIn = true
	_, page = p.send(http.MethodGet, link, nil, http.StatusOK)
	return page
}

func (p *testPhone) pressButton(link, page, choice string) {
	p.Helper()
	target, err := url.Parse(link)
	testkit.StopOn(p.T, err)
	for _, pattern := range []string{`<base href="(.*?)"`, `class="votes" method="post" action="(.*?)"`} {
		target, err = target.Parse(html.UnescapeString(findGroup(p.T, pattern, page)))
		testkit.StopOn(p.T, err)
	}
	form := url.Values{
		"question": {findGroup(p.T, `name="question" value="(\d+)"`, page)},
		"choice":   {findGroup(p.T, `name="choice" value="(`+choice+`)"`, page)},
	}
	p.send(http.MethodPost, target.String(), form, http.StatusOK)
}

func (p *testPhone) send(method, address string, form url.Values, wantStatus int) (http.Header, string) {
	p.Helper()
	request, err := http.NewRequestWithContext(p.Context(), method, address, strings.NewReader(form.Encode()))
	testkit.StopOn(p.T, err)
	request.Header.Set("Sec-Fetch-Site", "cross-site") // the link is in the pager's app
	if method == http.MethodPost {
		request.Header.Set("Sec-Fetch-Site", "same-origin")
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if p.isLoggedIn {
		request.SetBasicAuth("ana", phonePassword)
	}
	response, err := p.client.Do(request)
	testkit.StopOn(p.T, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.StopOn(p.T, err)
	if response.StatusCode != wantStatus {
		p.Fatalf("%s %s: status %d\n%s", method, address, response.StatusCode, body)
	}
	return response.Header, string(body)
}
