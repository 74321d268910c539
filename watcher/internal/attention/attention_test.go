package attention

import (
	"math/rand/v2"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func TestPagesFollowWhatPeopleMustDo(t *testing.T) {
	asked := Told{PageSeq: 1, Question: "ask"}
	promised := Told{PageSeq: 1, Question: "ask", ExpectsRollback: true, PromisedAt: minute(5)}
	for name, c := range map[string]struct {
		news News
		told Told
		want Route
	}{
		"the first question":   {News{Kind: Ruling, NeedsPerson: true, Question: "ask"}, Told{}, Page},
		"the same again":       {News{Kind: Ruling, NeedsPerson: true, Question: "ask"}, asked, Repeat},
		"other terms":          {News{Kind: Ruling, NeedsPerson: true, Question: "veto"}, asked, Page},
		"dropped votes":        {News{Kind: Ruling, NeedsPerson: true, Question: "ask", ChangesTask: true}, asked, Page},
		"due within a minute":  {News{Kind: Ruling, NeedsPerson: true, At: noon, RollbackAt: minute(1)}, Told{}, Chat},
		"due later":            {News{Kind: Ruling, NeedsPerson: true, At: noon, RollbackAt: minute(2)}, Told{}, Page},
		"held for long enough": {News{Kind: Ruling, NeedsPerson: true, At: noon, RollbackAt: minute(1)}, Told{HeldUntil: noon}, Page},
		"requests stop":        {News{Kind: Ruling, NeedsPerson: true, MissesWork: true}, asked, Page},
		"off after a lull":     {News{Kind: End, HarmGoesOn: true}, promised.After(News{Kind: Forecast}, Chat), Page},
		"still possible":       {News{Kind: Forecast, At: minute(5), HarmGoesOn: true, MayRollBack: true}, promised, Chat},
		"overdue":              {News{Kind: Forecast, At: minute(7), HarmGoesOn: true, MayRollBack: true}, promised, Page},
		"the promise is off":   {News{Kind: End, HarmGoesOn: true}, promised, Page},
		"the harm is over too": {News{Kind: End, NeedsPerson: true}, promised, Repeat},
		"a reminder":           {News{Kind: Reminder, Question: "ask"}, asked, Page},
		"one after the end":    {News{Kind: Reminder, Question: "ask", IsOver: true}, asked, Chat},
		"a quiet end":          {News{Kind: End}, Told{}, Chat},
	} {
		if got := Decide(c.news, c.told); got != Page {
			t.Errorf("%s, without chat: route %d", name, got)
		}
		c.news.HasChat = true
		if got := Decide(c.news, c.told); got != c.want {
			t.Errorf("%s: route %d, want %d", name, got, c.want)
		}
	}
}

func TestNewsThatNeedsAPersonIsPagedOrStoodForOrHeldBriefly(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 7))
		var told Told
		hasPage, asked := false, "" // as the pager sees it
		for step := range 20 {
			n := drawNews(random, step)
			route := Decide(n, told)
			told = told.After(n, route)
			isStoodFor := hasPage && (n.Question == "" || n.Question == asked)
			isHeld := !told.HeldUntil.IsZero() && told.HeldUntil.Sub(n.At) <= imminent+decisionDelay
			switch {
			case n.Kind == Settled:
				hasPage, asked = false, ""
			case route == Page && random.IntN(4) == 0:
				told = told.AfterFailure(n.Seq)
			case route == Page && n.Question != "":
				hasPage, asked = true, n.Question
			case route == Page:
				hasPage = true
			case n.Kind == GraveHarm, n.NeedsPerson && !isStoodFor && !isHeld:
				t.Fatalf("seed %d: %+v is lost after %+v", seed, n, told)
			}
		}
	}
}

func drawNews(random *rand.Rand, step int) News {
	coin := func() bool { return random.IntN(2) == 0 }
	kinds := []Kind{Ruling, Ruling, Ruling, Forecast, GraveHarm, End, Settled}
	n := News{Kind: kinds[random.IntN(len(kinds))], Seq: 1 + random.Uint64N(1<<60), At: minute(step), HasChat: true, HarmGoesOn: coin(), MayRollBack: coin()}
	n.NeedsPerson = (n.Kind == Ruling || n.Kind == End) && coin()
	if n.Kind == Ruling && n.NeedsPerson {
		n.Question = []string{"", "ask", "veto"}[random.IntN(3)]
	}
	if n.Kind != End && coin() {
		n.RollbackAt = minute(step + random.IntN(4))
	}
	return n
}
