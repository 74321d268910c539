// Package guard says what may follow from a rule's claim that a version is worse. Rules state facts, and the list in
// guards.go turns them into limits:
//
//	Symptom  trouble that is timed               IsOnHold     has it lasted?
//	Run      what a test has seen so far         WaitFor      has it lasted, and is it large enough?
//	Doubt    a weakness of the evidence          Doubt.Limit  may it roll back at all?
//	Case     the same measure in other places    Weigh        do users suffer, and did it come with this version?
//
// The least limit wins, nothing raises it, and the order of the guards doesn't matter.
//
// Start reading at guards.go, then case.go.
package guard
