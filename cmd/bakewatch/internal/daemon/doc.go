// Package daemon assembles a running Bakewatch from its parts: NATS, Prometheus, plans, executors,
// channels, the HTTP server and the loop that drives all watches. The commands `run` and `demo` use
// it.
//
// Replicas elect a leader with a lease. Only the leader handles events, evaluates rules and sends
// notifications.
//
// Daemon only wires and leads. Each job has a package below this one, or a small type here, and never gets the Daemon.
// Start reading at OpenDaemon (daemon.go), then Daemon.runAsActiveReplica (activereplica.go).
package daemon
