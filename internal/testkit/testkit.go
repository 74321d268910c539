// Package testkit has what the tests of several packages need: files, waiting, and the output of programs.
// The packages below it have the larger helpers.
package testkit

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// WriteFile writes a file, and creates its folder.
func WriteFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Exists reports whether there is such a file or folder.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// StopOn ends the test if there is an error.
func StopOn(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Patience is the deadline for what must happen. Only a fault exceeds it, not a busy machine.
const Patience = 3 * time.Minute

// ExpectWithin ends the test unless the condition becomes true in time.
func ExpectWithin(t testing.TB, limit time.Duration, what string, condition func() bool) {
	t.Helper()
	Poll(t, 50*time.Millisecond, limit, what, condition)
}

// Poll is ExpectWithin for a condition that is too costly to ask often.
func Poll(t testing.TB, interval, limit time.Duration, what string, condition func() bool) {
	t.Helper()
	deadline := time.NewTimer(limit)
	defer deadline.Stop()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for !condition() {
		select {
		case <-deadline.C:
			t.Fatalf("not within %s: %s", limit, what)
		case <-tick.C:
		}
	}
}

// Output collects what a program writes, while a test reads it.
type Output struct {
	mu     sync.Mutex
	buffer bytes.Buffer
}

func (l *Output) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buffer.Write(p)
}

func (l *Output) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buffer.String()
}

// LastLinesOrRaceReport returns the last lines or, if there is one, a report of the race detector.
func (l *Output) LastLinesOrRaceReport(n int) string {
	all := strings.Split(strings.TrimSpace(l.String()), "\n")
	if race := slices.Index(all, "WARNING: DATA RACE"); race >= 0 {
		return strings.Join(all[race:min(race+80, len(all))], "\n")
	}
	return strings.Join(all[max(0, len(all)-n):], "\n")
}
