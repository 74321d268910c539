// Package evaluate turns query results into the evaluations of a plan's rules. The daemon's loop, replay, plan tests,
// ready, check --live and the benchmark all use it, so they can't disagree.
//
// It does no IO and reads no clock: the caller runs the queries, and decides when.
//
//	plan := evaluate.Start(config)
//	rule.ReadBaseline(query, excluded) // for each of plan.Rules, once
//	rule.Add(at, results)              // for each of plan.Rules, at every instant
//	plan.Combine(nil)                  // the evaluations of that instant
//
// Start reading at plan.go.
package evaluate
