// Package guard says what may follow from a rule's claim that a version is worse: do users suffer, and did it come with this version?
//
// Every claim meets the same list of guards. Each looks at the claim's own measure in one other place or time, and may set a
// limit. The least limit wins, nothing raises it, and no guard knows another's result. All of it is pure.
//
// Start reading at the list in guards.go, then case.go.
package guard
