// Package lapse remembers a question whose time ran out, so that a late answer still reaches it. It is pure.
package lapse

import (
	"slices"

	"github.com/bakewatch/bakewatch/actions/authority"
)

// Question is stored. The zero value takes no answer.
type Question struct {
	Seq    uint64   `json:"question"`
	Target string   `json:"target"`
	People []string `json:"people"` // who were asked
}

// Of returns zero if anyone has voted to keep the version, or if the question was about more than its rollback. It takes nil.
func Of(q *authority.Question, r *authority.Ruling) Question {
	if q == nil || q.HasVoteForChoice(authority.ChoiceKeepVersion) || r.FallbackExecutorName != "" || r.Release.IsTogether() {
		return Question{}
	}
	var asked []string
	for _, people := range q.PeopleByGroup {
		asked = append(asked, people...)
	}
	asked = slices.DeleteFunc(asked, func(person string) bool { return !q.IsPersonAsked(person) })
	slices.Sort(asked)
	return Question{Seq: q.QuestionSeq, Target: r.RollbackTarget.Version, People: slices.Compact(asked)}
}

// waysToOrder can give the order to roll back anyway. The right of a link or a button ends with its question.
var waysToOrder = []authority.AuthMethod{authority.AuthClaimedLocalName, authority.AuthSignature, authority.AuthBasic, authority.AuthOIDC}

// IsAnsweredBy reports whether a vote would have counted in time.
func (q Question) IsAnsweredBy(v authority.Vote) bool {
	isAnswer := v.Choice == authority.ChoiceKeepVersion || v.Choice == authority.ChoiceRollBack && slices.Contains(waysToOrder, v.Proof.Method)
	return isAnswer && slices.Contains(q.People, v.Person) && (v.QuestionSeq == 0 || v.QuestionSeq == q.Seq)
}

// After takes a vote that came too late. One to keep the version is an objection all the same.
func (q Question) After(refused authority.Vote) Question {
	if refused.Choice == authority.ChoiceKeepVersion && q.IsAnsweredBy(refused) {
		return Question{}
	}
	return q
}
