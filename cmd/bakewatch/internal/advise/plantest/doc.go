// Package plantest runs unit tests for plans, which are scripts in the language of `test --help`. They drive the daemon's
// own loop on a simulated clock, and its queries go to a real PromQL engine. A test never uses the network, a secret,
// an executor or a channel.
//
// Start reading at ParseScript, then Runner.RunScript.
package plantest
