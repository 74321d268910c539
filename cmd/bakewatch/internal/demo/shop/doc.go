// Package shop is the service that the demo deploys and watches. It runs several instances in this
// process. They serve real HTTP requests on 127.0.0.1, with the metrics of a typical service. A
// version can be good, or bad in several ways.
//
// The shop doesn't know Bakewatch. Bakewatch scrapes its metrics and calls its rollback API.
//
// Start reading at Shop (shop.go), then instance (instance.go).
package shop
