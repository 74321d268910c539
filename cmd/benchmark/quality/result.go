package quality

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/bakewatch/bakewatch/cmd/benchmark/simulator"
)

// AlarmTallyKey is one kind of deployment, judged by one detector.
type AlarmTallyKey struct {
	simulator.DeploymentCase
	DetectorName string
}

// AlarmTallies counts the alarms in each cell.
type AlarmTallies map[AlarmTallyKey]*AlarmTally

func (r AlarmTallies) getOrCreateTally(c AlarmTallyKey) *AlarmTally {
	if r[c] == nil {
		r[c] = &AlarmTally{}
	}
	return r[c]
}

func (r AlarmTallies) tallyOrEmpty(c AlarmTallyKey) *AlarmTally {
	if t := r[c]; t != nil {
		return t
	}
	return &AlarmTally{}
}

func (r AlarmTallies) mergeResult(o AlarmTallies) {
	for cell, tally := range o {
		r.getOrCreateTally(cell).AddTally(tally)
	}
}

// SumOverAllServices adds up all services: the cells of the result have no request rate and no error rate.
func (r AlarmTallies) SumOverAllServices() AlarmTallies {
	pool := AlarmTallies{}
	for cell, t := range r {
		cell.RequestsPerSecond, cell.HealthyErrorRate = 0, 0
		pool.getOrCreateTally(cell).AddTally(t)
	}
	return pool
}

func (r AlarmTallies) sortedKeys() []AlarmTallyKey {
	cells := make([]AlarmTallyKey, 0, len(r))
	for c := range r {
		cells = append(cells, c)
	}
	slices.SortFunc(cells, func(a, b AlarmTallyKey) int {
		return cmp.Or(
			cmp.Compare(a.DetectorName, b.DetectorName), cmp.Compare(a.NoiseKind, b.NoiseKind), cmp.Compare(a.Control, b.Control),
			cmp.Compare(a.RequestsPerSecond, b.RequestsPerSecond), cmp.Compare(a.HealthyErrorRate, b.HealthyErrorRate), cmp.Compare(a.ErrorRateFactor, b.ErrorRateFactor),
		)
	})
	return cells
}

// matchingKeysOfDetector returns the cells of a detector that match, in a fixed order.
func (r AlarmTallies) matchingKeysOfDetector(detector string, matches func(simulator.DeploymentCase) bool) (cells []AlarmTallyKey) {
	for _, c := range r.sortedKeys() {
		if c.DetectorName == detector && matches(c.DeploymentCase) {
			cells = append(cells, c)
		}
	}
	return cells
}

type storedTally struct {
	AlarmTallyKey
	AlarmTally
}

// MarshalJSON writes the cells in a fixed order.
func (r AlarmTallies) MarshalJSON() ([]byte, error) {
	var cells []storedTally
	for _, c := range r.sortedKeys() {
		cells = append(cells, storedTally{c, *r[c]})
	}
	return json.Marshal(cells)
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (r *AlarmTallies) UnmarshalJSON(text []byte) error {
	var cells []storedTally
	if err := json.Unmarshal(text, &cells); err != nil {
		return fmt.Errorf("stored result: %w", err)
	}
	*r = AlarmTallies{}
	for _, c := range cells {
		(*r)[c.AlarmTallyKey] = &c.AlarmTally
	}
	return nil
}

// RunAndFingerprintDetectors runs a few deployments of every service and hashes the result. The hash changes
// with the detectors and the simulation, so stored results under another one are out of date.
func RunAndFingerprintDetectors(c Config) (string, error) {
	c.ChooseDeploymentCountsForControl = func(ServiceProfile, simulator.ControlKind) (healthy, bad int) { return 2, 2 }
	c.ChooseDeploymentCountForThreeRules = func(ServiceProfile) int { return 1 }
	c.LoadStoredPart, c.StorePart, c.OnProgress = nil, nil, nil
	return fingerprint(c)
}

func fingerprint(c Config) (string, error) {
	text, err := json.Marshal(RunBenchmark(c))
	if err != nil {
		return "", fmt.Errorf("fingerprint: %w", err)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8]), nil
}
