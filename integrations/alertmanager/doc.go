// Package alertmanager sends notifications as alerts to Alertmanager, which routes, groups and silences them like any
// other alert.
//
// The channel keeps no state. The daemon says which alert a message opens or resolves, and repeats those that last.
//
// Start reading at channel.Notify (channel.go), then alert.go.
package alertmanager
