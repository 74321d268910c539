package lapse

import (
	"testing"

	"github.com/bakewatch/bakewatch/actions/authority"
)

func TestLateAnswerGainsNoRight(t *testing.T) {
	q := Question{Seq: 7, Target: "1.0", People: []string{"ana", "ben"}}
	vote := func(person string, choice authority.VoteChoice) authority.Vote {
		return authority.Vote{Person: person, Choice: choice, Proof: authority.NewClaimedLocalNameProof(person)}
	}
	late := vote("ana", authority.ChoiceRollBack)
	byLink, toOther := late, late
	byLink.Proof.Method, toOther.QuestionSeq = authority.AuthSignedLink, 6
	for name, c := range map[string]struct {
		question Question
		vote     authority.Vote
		counts   bool
	}{
		"of one who was asked":          {q, late, true},
		"of another":                    {q, vote("eve", authority.ChoiceRollBack), false},
		"by a link":                     {q, byLink, false},
		"to another question":           {q, toOther, false},
		"after a late objection":        {q.After(vote("ben", authority.ChoiceKeepVersion)), late, false},
		"after a bystander's objection": {q.After(vote("eve", authority.ChoiceKeepVersion)), late, true},
	} {
		if got := c.question.IsAnsweredBy(c.vote); got != c.counts {
			t.Errorf("%s: counts: %v", name, got)
		}
	}
}
