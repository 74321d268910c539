package shop

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// VersionBehavior is what is wrong with a version.
type VersionBehavior string

// The behaviors.
const (
	BehaviorGood       VersionBehavior = "none"
	BehaviorErrors     VersionBehavior = "errors"  // 8% of the responses are errors
	BehaviorSlow       VersionBehavior = "latency" // 30% of the responses are slow
	BehaviorCrash      VersionBehavior = "crash"   // an instance crashes at its hundredth request, and restarts
	BehaviorVulnerable VersionBehavior = "scan"    // a scanner found two critical vulnerabilities
	BehaviorHang       VersionBehavior = "hang"    // only scrapes are answered
	BehaviorDead       VersionBehavior = "dead"    // an instance never starts
	BehaviorRoute      VersionBehavior = "route"   // every payment fails
	// BehaviorUncached is a good version that takes 20ms longer. It is no choice for the bad one.
	BehaviorUncached VersionBehavior = "uncached"
	// BehaviorCoupons fails each request with a coupon. It is no choice either, because only a sale shows it.
	BehaviorCoupons VersionBehavior = "coupons"
)

// AllBehaviors lists all behaviors, starting with the good one.
func AllBehaviors() []VersionBehavior {
	return []VersionBehavior{BehaviorGood, BehaviorErrors, BehaviorSlow, BehaviorCrash, BehaviorVulnerable, BehaviorHang, BehaviorDead, BehaviorRoute}
}

// ParseBehavior returns the behavior with this name.
func ParseBehavior(name string) (VersionBehavior, error) {
	if b := VersionBehavior(name); slices.Contains(AllBehaviors(), b) {
		return b, nil
	}
	var known []string
	for _, b := range AllBehaviors() {
		known = append(known, string(b))
	}
	return "", fmt.Errorf("unknown behavior %q: use one of %s", name, strings.Join(known, ", "))
}

const requestsUntilCrash = 100

type route struct{ method, path string }

var payRoute = route{http.MethodPost, "/pay"}

// browsingRoutes share the requests that aren't payments.
var browsingRoutes = []route{{http.MethodGet, "/articles"}, {http.MethodGet, "/search"}, {http.MethodPost, "/cart"}}

// failsRequest reports whether the n-th request fails: 2 of 25. The share is exact, so that the
// demo and its tests are reproducible.
func (b VersionBehavior) failsRequest(n uint64) bool { return b == BehaviorErrors && n%25 < 2 }

func (b VersionBehavior) crashesAtRequest(n uint64) bool {
	return b == BehaviorCrash && n == requestsUntilCrash
}

func (b VersionBehavior) responseTimeOfRequest(n uint64, slow time.Duration) time.Duration {
	if b == BehaviorSlow && n%10 < 3 {
		return slow
	}
	if b == BehaviorUncached {
		return time.Duration(21+n%5) * time.Millisecond
	}
	return time.Duration(1+n%5) * time.Millisecond
}

func (b VersionBehavior) criticalVulnerabilityCount() float64 {
	if b == BehaviorVulnerable {
		return 2
	}
	return 0
}
