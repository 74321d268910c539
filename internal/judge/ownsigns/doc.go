// Package ownsigns finds a service's own counters of failures, and says which have risen beyond the yardstick since a deployment.
// What such a counter means is a guess, so a Sign is a remark. If no rule sees the service's errors, it may ask.
//
// Start reading at Tracker.Look. counter.go knows a failure by its name, and source.go has the queries. FindFailingJobs is for later looks.
package ownsigns
