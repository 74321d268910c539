// Package wallclock lets a long test step the wall clock of one process, with every library in it. The
// monotonic clock and the machine's clock stay as they are. It needs Linux on amd64.
package wallclock
