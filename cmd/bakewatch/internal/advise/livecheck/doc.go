// Package livecheck finds the mistakes of a plan that only its Prometheus, executors and channels can show. It
// only reads: it never rolls back or sends a test message. If an answer is missing, it says that it can't
// tell, and doesn't blame the plan.
//
// Scripts rely on the names of findings:
//
//	unknown-metric, unknown-label, unknown-value  a selector without series
//	series-ended      series that ended, or were renamed
//	several-services  a selector that mixes services or environments
//	never-matched     errors matched nothing in 30 days
//	missed-errors     errors leaves out a status that occurred, such as 502
//	errors-selector   errors selects successes, or more than requests
//	not-a-counter     a gauge or a recorded rate
//	buckets           no buckets, another unit, or a max that is no bucket's edge
//	versions          the live versions, or a label or join that doesn't tell them apart
//	probes            routes that look like probes, by their name or their fixed rate
//	scrape-interval   scrapes that are rarer than interval
//	late-samples      samples that arrive later than settle; less than one more scrape may go unnoticed
//	query             a query that doesn't give one number
//	limit-broken      a limit that is broken without a deployment
//	cost              the series and queries of a plan's evaluation, their time, and the size of its past
//	sensitivity       the smallest regression that a rule can see, at the last day's mean traffic
//	meaning           a key or an order that may not do what its author expects
//	outdated          a key with a former name, or without effect
//	guess             metrics that a derived plan has chosen by their shape
//	executor, channel whether they could act
//	control           whether control = true would start one, and why not
//	logs              a store of logs that doesn't answer, or a selector without lines
//	prometheus        a missing answer
//	file              a mistake in the file itself
//
// Start reading at Checker.CheckPlan (checker.go), then ruleCheck.run (rule.go). The daemon uses a Monitor.
package livecheck
