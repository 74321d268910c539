package web

import (
	"net/http"
	"slices"
	"strings"

	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// tokenRule reports whether the token of a source replaces a login on a route. The handler limits it to its services.
type tokenRule func(*eventsource.Source, *http.Request) bool

func noToken(*eventsource.Source, *http.Request) bool { return false }

func anyToken(*eventsource.Source, *http.Request) bool { return true }

func tokenThatReads(s *eventsource.Source, _ *http.Request) bool { return s.May(eventsource.RightRead) }

func tokenThatReadsAll(s *eventsource.Source, _ *http.Request) bool {
	return s.May(eventsource.RightRead) && s.Environments == nil && (s.Services == nil || slices.Contains(s.Services, "*"))
}

func tokenThatAsksReady(s *eventsource.Source, r *http.Request) bool {
	return isForGates(s) || r.URL.Query().Get("source") == s.Name
}

// tokenThatPrepares leaves a request with source=NAME to its receiver.
func tokenThatPrepares(s *eventsource.Source, r *http.Request) bool {
	return isForGates(s) && r.URL.Query().Get("source") == ""
}

func isForGates(s *eventsource.Source) bool { return s.Path == EventsPath || s.Rights != nil }

// recognize looks for a secret that opens the route. An unknown one is no error yet: it may be a login.
func (s *sender) recognize(r *http.Request, route route, secrets []EventSecret) error {
	var tried []string
	provenBytes := map[string]int{} // also of tokens for other routes, which a pipeline may send everywhere
	for _, secret := range secrets {
		_, sent := secret.findCredential(r.Header)
		if sent == "" || secret.SignsBody() {
			continue
		}
		proven := secret.countProvenBytes(EventRequest{Headers: r.Header})
		provenBytes[sent] = max(provenBytes[sent], proven)
		if route.token(secret.source, r) && (proven > 0 || !secret.isForLogin(r, sent)) {
			tried = append(tried, sent)
			if proven > 0 && s.secret.IsZero() {
				s.secret = secret
			}
		}
	}
	if len(tried) > 0 { // a right token in one header must not cover a guess in another
		return s.throttle(provenBytes[slices.MinFunc(tried, func(a, b string) int { return provenBytes[a] - provenBytes[b] })])
	}
	for _, secret := range secrets {
		_, signature := secret.findCredential(r.Header)
		if secret.SignsBody() && signature != "" && secret.source.Path == EventsPath && route.needs == needsPipeline && route.token(secret.source, r) {
			s.secret = secret // the receiver checks it, once it has the body
		}
	}
	return nil
}

// isForLogin reports whether what was sent is an OpenID token or a person's password, which have their own checks.
func (e EventSecret) isForLogin(r *http.Request, sent string) bool {
	user, _, isBasic := r.BasicAuth()
	if e.source.Username != "" {
		return user != e.source.Username
	}
	return isBasic && sent == r.Header.Get("Authorization") || strings.HasPrefix(sent, "eyJ") && strings.Count(sent, ".") == 2
}
