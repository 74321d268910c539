package rules

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ErrorBudgetPeriod is the period that an error budget is for.
const ErrorBudgetPeriod = 30 * 24 * time.Hour

// Objective is the share of the time in which a service should not be degraded. It is from 0 to 1 and written
// as "99.9%". The zero Objective is not set.
type Objective float64

// ErrorBudget returns how long the service may be degraded in a period.
func (o Objective) ErrorBudget(period time.Duration) time.Duration {
	return time.Duration(float64(1-o) * float64(period)).Round(time.Second)
}

// String returns the objective as "99.9%", or nothing if it is not set.
func (o Objective) String() string {
	if o == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(o)*100, 'g', 10, 64) + "%"
}

func (o Objective) MarshalText() ([]byte, error) { return []byte(o.String()), nil }

// UnmarshalText reads "99.9%".
func (o *Objective) UnmarshalText(text []byte) error {
	number, ok := strings.CutSuffix(string(text), "%")
	percent, err := strconv.ParseFloat(number, 64)
	if !ok || err != nil || !(percent >= 50 && percent <= 99.9999) {
		return fmt.Errorf("%q is not between 50%% and 99.9999%%, such as 99.9%%", text)
	}
	*o = Objective(percent / 100)
	return nil
}
