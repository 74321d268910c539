// Package picture holds what a service is doing, and what it usually does. Package read fills it in, and the default rules
// judge from it. It knows neither PromQL nor verdicts, so a test can write a picture by hand.
//
// A rule learns from one Past, and then gets a Step for each evaluation. Rules share both, and must change neither.
// Each part has an error of its own, which says why it is unknown.
//
// Start reading at Step, then Past.
package picture
