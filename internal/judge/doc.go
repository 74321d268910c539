// Package judge turns query results into the evaluations of a plan's rules. The daemon, replay, plan tests, ready,
// check --live and the benchmark all use it, so they can't disagree. It does no IO and reads no clock.
//
//	plan := judge.Start(config)
//	rule.ReadBaseline(query, excluded) // for each of plan.Rules, once
//	rule.Add(at, results)              // for each of plan.Rules, at every instant
//	plan.Combine(nil)                  // the evaluations of that instant
//
// A sample becomes a ruling in these steps:
//
//  1. Group.add reads a step of the picture, once for all rules that need the same series.
//  2. In Rule.AddStep, each rule says what is worse, for how long, and with which doubts. guard.IsOnHold, guard.WaitFor and
//     guard.Doubt.Limit say what is left of its power. Errors and latency are in rules/compare, which tests with
//     rules/eprocess. The other default rules are in rules/internal: instances, work, pods and resources.
//  3. Plan.Combine weighs the tests' evidence together, which makes some findings breaches.
//  4. Rule.newCase takes a breach's measure at other times and places, from the course and from the rule's Testify.
//     signs.readControls says whether an old instance should be started, and what it shows.
//  5. signs.chooseGravestClaim lets the rule's claims meet the guards, and keeps the one that allows most.
//     If people have accepted a change, judged.weighAccepted does that with what goes beyond it.
//  6. The loop's package cause adds other services, and weighs that case again.
//  7. Package authority rules on what is left, by the plan. A pass is decided in watcher/bake.go.
//  8. watcher/internal/attention says who is told. Grave harm, which Plan.markGraveHarm adds, pages even if no rule is breached.
//
// Each package below imports only those before it:
//
//	picture    what was read
//	read       queries out, picture in; it alone says whether a step was measured
//	yardstick  how large a change is ordinary
//	course     the memory: episodes, instances, usual starts
//	guard      the one list of all that excuses, delays or limits a claim
//	grave      harm that always pages
//	serving    who serves and how well, and the result of a rollback
//	effect     what a release has changed, at its pass and in later looks
//	adapter    what a rule of the picture does
//	callers    a caller that gets worse with the release
//	ownsigns   a service's own counters of failures
//
// Start reading at plan.go.
package judge
