// Package nats connects Bakewatch to NATS JetStream, either to a server embedded in the process
// or to an external one.
//
// An acknowledgement can get lost with the connection. After an unanswered write, this
// package reads back from the stream's leader whether the write arrived.
//
// Start reading at StartOrConnectAndEnsureStreams (conn.go). A Conn leads to one package under internal for each job.
// Each imports only those below it:
//
//   - desk is the API for commands and tools
//   - dispatch delivers journal entries to notification channels
//   - intake receives deployment events, and keeps dead letters
//   - cluster keeps facts, the lease and the claims of partitions
//   - journal appends entries and reads them back
//   - link connects, and checks the streams
//   - embedded runs the server in this process
//   - store notices lost entries, and storefiles damaged files
//   - service, workers, flow and wire are shared tools
//
// The executor "nats" (executor.go) asks a deployment tool to roll back.
package nats
