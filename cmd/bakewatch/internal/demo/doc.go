// Package demo shows Bakewatch at work on a machine that has nothing else installed. A shop serves
// real HTTP requests. A good version is deployed and passes. A bad version is deployed, found and
// rolled back.
//
// The shop is a fake. Everything else is what runs in production: the daemon with its configuration
// and plan (files/), events over NATS, an embedded Prometheus, and the webhook executor. With
// --ask, a channel of the demo's own shows the question in the terminal. Package month adds a
// past and other services, for the dashboard. With --control, the stories are those of latetrouble.go,
// and the executor is the demo's own.
//
// Start reading at Run (demo.go).
package demo
