// Package e2e tests the program from outside: as a process, with real servers, clusters and browsers.
//
// Most of its tests have the build tag long. The test binary itself acts as bakewatch; see process_test.go.
package e2e
