// Package prometheus queries Prometheus and servers with the same HTTP API. A Sampler takes many
// queries at once, sends equal ones only once and similar ones as one, and returns a result or a
// *rules.QueryError for each. If a merged query fails, it sends parts of it until the culprit stands alone.
//
// It doesn't judge results: the rules handle empty, old or NaN values. It doesn't retry a failed
// query, because the next evaluation sends it again. Errors and logs contain no secrets.
//
// Start reading at Sampler (sampler.go). Then read planBatches (batches.go), sendWide (halving.go),
// boundQuery.request (request.go), Source (source.go), pacer (pacing.go) and redactAndClassifyError
// (errors.go), which returns the rules.QueryErrorReason for an error.
package prometheus
