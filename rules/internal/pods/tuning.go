package pods

import "time"

const (
	// maxCrashGap is how long the next crash is awaited at most.
	maxCrashGap = 15 * time.Minute
	// maxBackOff is the kubelet's longest pause between two tries.
	maxBackOff = 5 * time.Minute
	// likeOnset allows for the periods and thresholds of probes.
	likeOnset = 2 * time.Minute
	// sameAge is how much two runs may differ if the same fault ends them.
	sameAge = 0.1
	// maxDeadline bounds the wait for a workload whose progressDeadlineSeconds means never.
	maxDeadline = time.Hour
)
