// Package eprocess tells a regression from noise.
//
// An e-value measures the evidence against "nothing got worse". It starts at 1, and each step of about 15 seconds
// multiplies it by a likelihood ratio. If nothing got worse, it ever reaches x with a probability of at most 1/x, however
// often you check (an e-process: Ville 1939, Ramdas et al. 2023).
//
// Real errors come in clusters, and their rate drifts. So the likelihoods are beta-binomial, with parameters from the
// service's history. The guarantee is as good as this model; docs/reference/benchmarks.md has the figures.
//
// The package knows only counts: no query, no clock, no rule. Read it in this order:
//
//	baseline.go      what is normal for the service
//	timeofday.go     and at this time of day
//	startup.go       what a version may do while it warms up
//	process.go       how evidence adds up
//	baselinetest.go  is the version worse than normal, or above its limit?
//	onsets.go        since when?
//	run.go           the facts by which package guard says how long that must last
//	controltest.go   is it worse than the old version in the same minutes?
//	judge.go         feeds all tests
//	finding.go       what follows from them
package eprocess
