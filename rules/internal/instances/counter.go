package instances

// counter is the sum of an instance's requests. It falls when the process restarts, but also when several processes answer
// at one address. A process that restarts climbs from zero step by step. Several processes jump, and keep growing.
type counter struct {
	isKnown            bool
	value, largestStep float64 // the step is since the last fall
	firstHigh, highest float64 // the first is before the first fall
}

type change uint8

const (
	noFall change = iota
	beganAgain
	unexplainedFall
)

// add needs to know whether a series was reset: a sum also falls when series expire.
func (c *counter) add(value float64, wasReset bool) change {
	last, wasKnown := c.value, c.isKnown
	c.isKnown, c.value, c.highest = true, value, max(c.highest, value)
	if !wasKnown || value >= last || !wasReset {
		if wasKnown {
			c.largestStep = max(c.largestStep, value-last)
		}
		return noFall
	}
	step := c.largestStep
	if c.largestStep = 0; c.firstHigh == 0 {
		c.firstHigh = last
	}
	if step <= last/2 && value <= min(last/2, 1.5*step) {
		return beganAgain
	}
	return unexplainedFall
}

func (c *counter) keepsGrowing() bool { return c.firstHigh > 0 && c.highest > 4*c.firstHigh }
