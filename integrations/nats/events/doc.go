// Package events translates between deployment events and rules.Deployment. It reads what
// deployment tools publish, and writes what `bakewatch announce` publishes.
//
// It holds no connection, reads no clock and keeps no state. It checks size, nesting,
// encoding, names and times of every message, so that all values are short and printable.
// They still come from outside: never use them as PromQL, shell code, URLs or HTML.
//
// Start reading at Reader.Read (reader.go). It translates the payloads of tools into native events
// (translation.go) with the expressions of configs/events.toml and [events.NAME].
package events
