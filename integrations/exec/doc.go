// Package exec is the executor that runs the operator's own command.
//
// The command runs without a shell. Values from events are passed as data, never as arguments: in
// environment variables, and as a JSON object on standard input. The command gets only the environment
// variables that the options name. It has a process group of its own, and all of it is stopped at the
// timeout.
//
// After a failure the result is unknown, unless the command chose one of two exit codes.
//
// Start with executor.Rollback (executor.go), then runCommand (process.go). control.go starts and stops a control.
package exec
