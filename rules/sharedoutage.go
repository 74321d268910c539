package rules

import (
	"fmt"
	"time"
)

// SharedOutage is trouble that several services of an environment have had since the same minutes.
type SharedOutage struct {
	Since time.Time `json:"since"`
	// Services got worse, the deployed one first. There are at most MaxOutageServices.
	Services []string `json:"services"`
}

// MaxOutageServices is where counting stops. Otherwise each of thousands of watches would list all the others.
const MaxOutageServices = 50

// maxNamedOutageServices keeps the sentence short enough for a pager.
const maxNamedOutageServices = 4

// String returns a sentence: "5 services got worse since 14:03 UTC, among them checkout and cart."
func (o SharedOutage) String() string {
	sentence := fmt.Sprintf("%d services got worse since %s", len(o.Services), o.Since.UTC().Format("15:04 UTC"))
	if len(o.Services) >= MaxOutageServices {
		sentence = "At least " + sentence
	}
	if len(o.Services) > maxNamedOutageServices {
		return sentence + ", among them " + JoinAnd(o.Services[:maxNamedOutageServices]) + "."
	}
	return sentence + ": " + JoinAnd(o.Services) + "."
}
