package compare

import (
	"time"

	"github.com/bakewatch/bakewatch/rules/eprocess"
)

const likeYesterdayReason = "The service did about as badly at this time yesterday, and there is no earlier day to compare with."

// isLikeYesterday reports whether the trouble may come every day, although the history is too short to show that.
func (e *evidence) isLikeYesterday(f eprocess.Finding) bool {
	_, once := e.judge.Config().History.SharesAt(e.versionAge())
	return f.HasNoUsableControl && f.LimitEValue < e.requiredEValue() && !f.HasFailedTotally && f.BadShare < 2*once && once < 2*f.BadShare
}

// meanDailyShare returns the share that daily trouble explains, on average since the deployment.
func (e *evidence) meanDailyShare() float64 {
	var sum, count float64
	for age := e.versionAge(); age >= 0; age -= 5 * time.Minute {
		usual, _ := e.judge.Config().History.SharesAt(age)
		sum, count = sum+usual, count+1
	}
	return sum / max(1, count)
}
