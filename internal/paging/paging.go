// Package paging has the words that plans, messages and channels share about who hears what. It is pure.
//
// Package attention decides what pages, and package pagers which alerts that opens and resolves.
package paging

// Choices are a plan's keys about pages.
type Choices struct {
	OnHarm bool `json:"on_harm,omitempty"` // page_on_harm
	Once   bool `json:"once,omitempty"`    // page_once
}

// Rank says how much a message matters in a chat.
type Rank uint8

// The ranks, the most important first.
const (
	Problem  Rank = iota // or a question, or the end of either
	Result               // such as a pass
	Progress             // a later message tells how it went
)

// Filter is a channel's key `messages`; empty: All.
type Filter string

// The filters.
const (
	All      Filter = "all"
	Results  Filter = "results"
	Problems Filter = "problems"
)

// ValidValues lists them as they are written in the config file.
func (Filter) ValidValues() []string { return []string{string(All), string(Results), string(Problems)} }

// Takes reports whether a chat with this filter gets such a message.
func (f Filter) Takes(r Rank) bool {
	switch f {
	case Problems:
		return r == Problem
	case Results:
		return r != Progress
	default:
		return true
	}
}

// FlatChat marks the options of a kind of chat that shows each message by itself.
type FlatChat interface {
	LacksThreads()
}
