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
// Rules that need the same series form a group (group.go). Its first rule has the queries, one reader turns their results
// into a picture, and all judge from that.
//
// A caller that can't wait for its queries uses a Watch around the Plan. It knows which instants each rule lacks
// (progress.go), learns baselines step by step (learning.go), traces breaches (trace.go) and records curves.
//
// Start reading at plan.go.
package evaluate
