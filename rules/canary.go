package rules

// CanaryMark says how a proxy that knows no versions marks the requests that it sends to a canary. The zero value is none.
type CanaryMark struct {
	Label    string `json:"label"`
	Requests string `json:"requests"` // the counter that shows whether the canary has any
}
