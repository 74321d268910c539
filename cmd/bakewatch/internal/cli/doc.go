// Package cli has the commands of bakewatch.
//
// It reads flags, connects the other packages, and prints their results. It decides nothing.
//
// Start reading at NewRootCommand (root.go), the list of commands. Each command has its own file.
// daemonclient.go connects a command to the daemon.
package cli
