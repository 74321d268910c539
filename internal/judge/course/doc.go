// Package course is the judge's memory of a service. It decides nothing.
//
//	When did trouble begin and end?   Series, and around it Track and FindOnset
//	Which instances are new or cold?  Roster, Rollout and Warming
//	When did a rollout really happen? Turnover
//	What is a usual start?            LearnStart
//	Where else is a claim's trouble?  Book, which fills in an Account
//
// Start reading at Account, then Book.Testify.
package course
