// Command bakewatch is the daemon, and the tool by which people and pipelines use it.
//
// Its parts are in internal:
//
//	cli       the commands, one file each; start reading here
//	daemon    what "run" starts: it wires the watcher to NATS, Prometheus and the other integrations
//	advise    what "try", "init", "check" and "test" find out
//	client    how commands reach a running daemon and its store
//	demo      the shop and the scenario of "demo"
//	e2e       tests that run the program
//	repotest  tests of the manual, the imports and the released names
package main
