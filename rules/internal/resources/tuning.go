package resources

import "time"

// Sizes.
const (
	// A version is dearer from these factors on. Good releases differ by less.
	dearerCPU, dearerMemory = 1.5, 1.25
	// Smaller amounts cost an instance nothing.
	minExtraCores, minExtraBytes = 0.01, 32 << 20
	// harmfulMemory is more than a larger cache or another runtime takes.
	harmfulMemory = 4
	// fullHandles is the share of the limit at which bursts find none left.
	fullHandles = 0.9
	// likeLoad is how many times as busy as earlier ones an instance may be, and still need as much memory.
	likeLoad = 1.5
	// minLoad is in requests a second. An instance with fewer is idle.
	minLoad = 0.1
)

// Growth.
const (
	// horizon is how soon harm must come.
	horizon = 4 * time.Hour
	// minGrowth is less than memory gains in a bake if it doubles within the horizon. Runtimes take minGrownBytes at once.
	minGrowth, minGrownBytes = 1.05, 4 << 20
	// runtimeYouth is how long a runtime may take for the size of its heap. A bake of 30m looks for growth from then on.
	runtimeYouth = growthSteps * time.Minute
	// newGrowth is how many times as fast as that of other instances, or of the load, it must be.
	newGrowth = 1.5
	// lateGrowth is more than a heap gains in a few minutes while it settles.
	lateGrowth = 1.25
	// loadDrift is how much the load may seem to rise by noise.
	loadDrift = 1.15
	// Steady growth has evenPace of its mean in each part of its time, and keeps keptPace to the end. A cache slows down more.
	evenPace, keptPace = 0.4, 0.8
)

// Time, in steps of a minute or less.
const (
	// patientSteps is the least warm-up of an instance, and how long a level must last by default.
	patientSteps = 5
	// growthSteps is the least age that shows growth, and steadySteps how long that must look steady by default.
	growthSteps, steadySteps = 8, 2
	// swingSteps is the longest time between two peaks of memory that belong together.
	swingSteps = 15
	// recentSteps before the deployment tell what is usual. Earlier instances are followed for startSteps after their start.
	recentSteps, startSteps = 30, 60
)
