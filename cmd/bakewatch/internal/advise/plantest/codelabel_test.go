package plantest_test

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// statusStyle is how a program writes its status.
type statusStyle struct{ label, success, errors string }

func (s statusStyle) tell(edition, script string, apps ...app) appStory {
	for i := range apps {
		apps[i].codeLabel, apps[i].success = s.label, s.success
	}
	rule := fmt.Sprintf("[[rule]]\nkind = 'error-rate'\nrequests = 'http_requests_total'\nerrors = 'http_requests_total{%s=~%q}'\n", s.label, s.errors)
	return appStory{apps: apps, plan: edition + rule, script: script}
}

func TestRefusalsAreReadFromTheLabelOfTheErrors(t *testing.T) {
	http, classes, dns := statusStyle{"statusCode", "200", "5.."}, statusStyle{"status_class", "2xx", "5xx"}, statusStyle{"rcode", "NOERROR", "SERVFAIL"}
	const passes = "advance 12m\nexpect outcome passed\nexpect no message to=pager"
	outage := answering("403", 1, minutes{1.25, 8})
	all := func(code string) app { return shop(oneRoute, answering(code, 1, fromRelease)) }
	runAppStories(t, testsize.Cases(map[string]appStory{
		"all get 404":              http.tell(ofEdition, soonGoesBack, all("404")),
		"most routes get 403":      http.tell(ofEdition, "advance 9m\nexpect rollback 1.0", shop(fourRoutes, answering("403", 1, fromRelease, "/item", "/cart", "/pay"))),
		"most names are gone":      dns.tell(ofEdition, soonGoesBack, shop(oneRoute, answering("NXDOMAIN", 0.65, fromRelease))),
		"a login is added":         http.tell(ofEdition, onlyPages, all("401")),
		"a class may be a login":   classes.tell(ofEdition, onlyPages, all("4xx")),
		"recursion is closed":      dns.tell(ofEdition, onlyPages, all("REFUSED")),
		"most names never existed": dns.tell(ofEdition, passes, shop(oneRoute, answering("NXDOMAIN", 0.8, always))),
		"a client guesses names":   dns.tell(ofEdition, passes, shop(oneRoute, adding("NXDOMAIN", 4, fromRelease))),
		"the others refuse too":    http.tell(ofEdition, "advance 12m\nexpect no rollback", append(neighbors(outage), shop(oneRoute, outage))...),
		"not without the edition":  http.tell("", passes, all("404")),
	}))
}
