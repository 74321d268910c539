package week

// SeenVersions are the versions that a service's metrics have now. No event has announced them.
type SeenVersions struct {
	Environment string
	// Versions are sorted by their instances, the most first.
	Versions []SeenVersion
}

// SeenVersion is the value of a version label. Whoever can write metrics chooses it.
type SeenVersion struct {
	Label     string
	Instances int
}
