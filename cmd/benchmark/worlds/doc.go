// Package worlds judges deployments of services that behave as real ones do: versions start cold, fail on and off or leak,
// services are idle, scale or have one broken client.
//
// Start reading at AllWorlds (worlds.go). A World is simulated in simulate.go, judged in run.go and reported in report.go.
package worlds
