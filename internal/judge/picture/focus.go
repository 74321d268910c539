package picture

// Focus lets the reader show a measure as a query, and count it by instance.
type Focus struct {
	Measure Measure
	Edge    float64 // in seconds, for SlowRequests
	// Labels select one Part; nil: all requests.
	Labels map[string]string
	// Route is the name of that Part, if it is one of ByRoute.
	Route string
	// ComparesInstances says that single instances may stand out by this measure.
	ComparesInstances bool
}
