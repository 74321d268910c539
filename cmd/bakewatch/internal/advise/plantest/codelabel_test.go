package plantest_test

import (
	"fmt"
	"testing"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

// statusStyle is how a program writes its status.
type statusStyle struct{ label, success, errors string }

func (s statusStyle) tell(script string, apps ...app) appStory {
	for i := range apps {
		apps[i].codeLabel, apps[i].success = s.label, s.success
	}
	rule := fmt.Sprintf("[[rule]]\nkind = 'error-rate'\nrequests = 'http_requests_total'\nerrors = 'http_requests_total{%s=~%q}'\n", s.label, s.errors)
	return appStory{apps: apps, plan: rule, script: script}
}

func TestRefusalsAreReadFromTheLabelOfTheErrors(t *testing.T) {
	http, classes, dns := statusStyle{"statusCode", "200", "5.."}, statusStyle{"status_class", "2xx", "5xx"}, statusStyle{"rcode", "NOERROR", "SERVFAIL"}
	const passes = "advance 12m\nexpect outcome passed\nexpect no message to=pager"
	outage := answering("403", 1, minutes{1.25, 8})
	all := func(code string) app { return shop(oneRoute, answering(code, 1, fromRelease)) }
	runAppStories(t, testsize.Cases(map[string]appStory{
		"all get 404":              http.tell(soonGoesBack, all("404")),
		"most routes get 403":      http.tell("advance 9m\nexpect rollback 1.0", shop(fourRoutes, answering("403", 1, fromRelease, "/item", "/cart", "/pay"))),
		"most names are gone":      dns.tell(soonGoesBack, shop(oneRoute, answering("NXDOMAIN", 0.65, fromRelease))),
		"a login is added":         http.tell(onlyPages, all("401")),
		"a class may be a login":   classes.tell(onlyPages, all("4xx")),
		"recursion is closed":      dns.tell(onlyPages, all("REFUSED")),
		"most names never existed": dns.tell(passes, shop(oneRoute, answering("NXDOMAIN", 0.8, always))),
		"a client guesses names":   dns.tell(passes, shop(oneRoute, adding("NXDOMAIN", 4, fromRelease))),
		"the others refuse too":    http.tell("advance 12m\nexpect no rollback", append(neighbors(outage), shop(oneRoute, outage))...),
	}))
}
