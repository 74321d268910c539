package compare

import "time"

// meanDailyShare returns the share that daily trouble explains, on average since the deployment.
func (e *evidence) meanDailyShare() float64 {
	var sum, count float64
	for age := e.versionAge(); age >= 0; age -= 5 * time.Minute {
		usual, _ := e.judge.Config().History.SharesAt(age)
		sum, count = sum+usual, count+1
	}
	return sum / max(1, count)
}
