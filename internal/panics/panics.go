// Package panics is the only place that recovers from one. It logs the stack and counts it. Callers get ErrInternal,
// so that no page quotes a nil pointer. In Bakewatch's own tests and benchmarks, it ends the program instead.
package panics

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"

	"golang.org/x/time/rate"
)

// ErrInternal is all that people are told.
var ErrInternal = errors.New("there was an internal error (see Bakewatch's log)")

// Deliberate is what a test panics with, to see the recovery.
const Deliberate = deliberate("a test panics on purpose")

type deliberate string

// FatalEnvVar overrides whether panics end the program: 1 or 0. It reaches the daemons that tests and benchmarks start.
const FatalEnvVar = "BAKEWATCH_TEST_FATAL_PANICS"

// maxStacksAtOnce keeps a bug that every watch meets from filling the disk. After those, it logs one a second.
const maxStacksAtOnce = 50

var (
	count  atomic.Uint64
	logger atomic.Pointer[slog.Logger]
	stacks = rate.NewLimiter(1, maxStacksAtOnce)
)

// LogTo replaces standard error.
func LogTo(log *slog.Logger) { logger.Store(log) }

// Count returns how many this process has recovered from.
func Count() uint64 { return count.Load() }

// Recover must be deferred directly. After a panic it calls then, which may be nil.
func Recover(then func(error)) {
	value := recover()
	if value == nil {
		return
	}
	report(value)
	if then != nil {
		then(ErrInternal)
	}
}

// Into is Recover for a function that returns an error.
func Into(err *error) {
	if value := recover(); value != nil {
		report(value)
		*err = ErrInternal
	}
}

// Catch returns the function's error, or ErrInternal.
func Catch(do func() error) (err error) {
	defer Into(&err)
	return do()
}

func report(value any) {
	count.Add(1)
	if value != Deliberate && areFatal() {
		fmt.Fprintf(os.Stderr, "unexpected panic: %v\n\n%s", value, debug.Stack())
		os.Exit(2) // net/http would swallow a second panic
	}
	if stacks.Allow() {
		log := cmp.Or(logger.Load(), slog.New(slog.NewTextHandler(os.Stderr, nil)))
		log.Error("internal error; please report this bug", "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
	}
}

// areFatal goes by the program's name, so that no test can forget to ask for it. Other modules' tests are left alone.
func areFatal() bool {
	if setting := os.Getenv(FatalEnvVar); setting != "" {
		return setting == "1"
	}
	info, isKnown := debug.ReadBuildInfo()
	if !isKnown {
		return false
	}
	program, isOwn := strings.CutPrefix(info.Path, "github.com/bakewatch/bakewatch/")
	return isOwn && (strings.HasSuffix(program, ".test") || strings.HasPrefix(program, "cmd/benchmark"))
}
