//go:build long

package wallclock

import (
	"sync"
	"sync/atomic"
	"time"
)

// The assembly code reads these.
var (
	offsetSeconds      int64
	kernelClockGettime uintptr //nolint:unused // see above
)

// wrapClockGettime replaces the runtime's pointer to the kernel's clock_gettime. An overlay of package time would
// do the same, but every dependency would have to be compiled again.
func wrapClockGettime()

var wrapOnce sync.Once

// SetOffset makes time.Now run ahead of the machine's clock, by whole seconds.
func SetOffset(ahead time.Duration) {
	wrapOnce.Do(wrapClockGettime)
	atomic.StoreInt64(&offsetSeconds, int64(ahead/time.Second))
}
