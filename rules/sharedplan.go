package rules

import (
	"reflect"
	"runtime"
	"sync"
	"weak"
)

// sharedPlansByHash has a weak.Pointer to the newest plan with each Plan.Hash, for as long as the plan is in use.
var sharedPlansByHash sync.Map

// SharePlan returns a plan that equals p. Watches, journal entries and reports with equal plans get the same one, so it
// must not be changed.
func SharePlan(p Plan) *Plan {
	found, _ := sharedPlansByHash.Load(p.Hash)
	pointer, _ := found.(weak.Pointer[Plan])
	if known := pointer.Value(); known != nil && reflect.DeepEqual(known, &p) { // the hash is of the file, without later changes such as shadow mode
		return known
	}
	pointer = weak.Make(&p)
	sharedPlansByHash.Store(p.Hash, pointer)
	runtime.AddCleanup(&p, func(hash string) { sharedPlansByHash.CompareAndDelete(hash, pointer) }, p.Hash)
	return &p
}
