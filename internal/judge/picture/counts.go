package picture

// Counts is what happened to some requests of users.
type Counts struct {
	Answers   Answers
	Durations Durations
}

// Add never makes c share its counts with more.
func (c *Counts) Add(more *Counts) {
	c.Answers.Add(more.Answers)
	c.Durations.Add(&more.Durations)
}

// Requests counts by the counter or, without one, by the histogram.
func (c *Counts) Requests() float64 {
	if c.Answers.HasSeries {
		return c.Answers.All
	}
	return c.Durations.Requests()
}

// Answers counts requests by their status.
type Answers struct {
	All         float64
	Failed      float64
	Rejected    float64 // with neither a success nor an error, such as a 429 or a redirect
	Unavailable float64 // the proxy that counts them reached no backend
	// FailedAtCallers got no answer from the service, so All lacks them.
	FailedAtCallers float64
	// HasSeries tells no requests from no data.
	HasSeries bool
}

// Add adds the counts of other requests.
func (a *Answers) Add(more Answers) {
	a.All += more.All
	a.Failed += more.Failed
	a.Rejected += more.Rejected
	a.Unavailable += more.Unavailable
	a.FailedAtCallers += more.FailedAtCallers
	a.HasSeries = a.HasSeries || more.HasSeries
}

// Durations is how long requests took.
type Durations struct {
	// Count requests took Seconds together. Seconds is NaN if it is unknown.
	Count, Seconds float64
	Buckets        Buckets // a summary has none
	HasSeries      bool
}

// Add adds the durations of other requests.
func (d *Durations) Add(more *Durations) {
	d.Count += more.Count
	d.Seconds += more.Seconds
	d.Buckets.Add(more.Buckets)
	d.HasSeries = d.HasSeries || more.HasSeries
}

// Requests also works for a histogram of which only the buckets are stored.
func (d *Durations) Requests() float64 {
	if d.Count > 0 {
		return d.Count
	}
	return d.Buckets.Total()
}
