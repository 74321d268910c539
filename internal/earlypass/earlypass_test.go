package earlypass_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/rules"
)

func newBallot(deployer string) earlypass.Ballot {
	groups := map[string][]string{"oncall": {"ana", "eve", "ci"}, "leads": {"ana", "ben", "wes"}, "others": {"rui"}}
	names := map[string][]string{"ana": nil, "ben": nil, "eve": {"eve-gh"}, "wes": nil, "rui": nil}
	d := rules.Deployment{Version: "1.1", DeployedBy: deployer}
	if deployer == "eve-gh" {
		d.Authors = []string{"wes"}
	}
	return earlypass.Ballot{
		Plan:          &rules.Plan{EarlyPassGroups: []string{"oncall", "leads"}, PeopleByGroup: groups, NamesByPerson: names, Bots: rules.BotNames{"ci"}},
		PeopleByGroup: groups, Deployment: d,
	}
}

func newVote(person, reason string) authority.Vote {
	return authority.Vote{Person: person, Choice: earlypass.Choice, Reason: reason, At: time.Unix(1, 0)}
}

func TestOnePersonOfAnyGroupPassesWhoNeitherDeployedNorWrote(t *testing.T) {
	for _, c := range []struct{ person, reason, refusal string }{
		{"ana", "fix", ""},
		{"ben", "fix", ""},
		{"eve", "fix", "deploys or wrote"},
		{"wes", "fix", "deploys or wrote"},
		{"rui", "fix", "ask someone in oncall or leads"},
		{"ci", "fix", "ask someone"},
		{"ana", " ", "needs a reason"},
	} {
		pass, err := earlypass.Count(earlypass.Pass{}, newVote(c.person, c.reason), newBallot("eve-gh"))
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: got %v", c, err)
		}
		if pass.AgreedAt.IsZero() != (err != nil) {
			t.Errorf("%+v: got %+v", c, pass)
		}
	}
}

func TestAnUnknownDeployerMayBeTheVoter(t *testing.T) {
	for _, deployer := range []string{"", "ana-at-home"} {
		on := newBallot(deployer)
		first, err := earlypass.Count(earlypass.Pass{}, newVote("ana", "fix"), on)
		if err != nil || !first.AgreedAt.IsZero() {
			t.Fatalf("one vote: %+v, %v", first, err)
		}
		if _, err := earlypass.Count(first, newVote("ana", "again"), on); err == nil {
			t.Error("one person votes twice")
		}
		if second, err := earlypass.Count(first, newVote("ben", "fix"), on); err != nil || second.AgreedAt.IsZero() {
			t.Errorf("two votes: %+v, %v", second, err)
		}
	}
}
