package routes

import (
	"math"

	"github.com/bakewatch/bakewatch/rules/eprocess"
)

// ThinnedOutReason says why IsThinnedOut allows only a question.
const ThinnedOutReason = "There are fewer requests, but no more bad ones than usual, so a cache may have taken the easy ones."

// IsThinnedOut reports whether a share is high only because good requests have gone: the usual requests of the same time
// could have had as many bad ones.
func IsThinnedOut(c eprocess.Counts, usualRequests, nullShare float64) bool {
	const maxLoss = 0.9 // beyond it, the version has only a part of the traffic, or is in other trouble
	expected := nullShare * min(usualRequests, c.Total/(1-maxLoss))
	return c.Total < 0.9*usualRequests && c.BadShare() < maxTestableShare && c.Bad <= expected+3*math.Sqrt(expected)
}
