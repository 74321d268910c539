// Package life measures all default rules together, on services whose instances start, hang, crash and get scraped.
// Only the samples are simulated. Prometheus' engine answers the queries, and the daemon's loop decides.
//
// Start reading at worlds.go. A world changes a scene (scene.go), which is judged in judge.go.
package life
