package guard

import (
	"testing"
	"time"
)

func TestASymptomIsOnHoldForTheLongestTimeThatAnyGuardAsks(t *testing.T) {
	t.Parallel()
	const m = time.Minute
	for name, c := range map[string]struct {
		symptom Symptom
		hold    time.Duration
	}{
		"an instance is down":          {Symptom{}, 2 * m},
		"it starts slowly":             {Symptom{TimeToStart: 3 * m}, 3 * m},
		"the autoscaler has added it":  {Symptom{TimeToStart: 3 * m, IsOfAddedInstance: true}, 15 * m},
		"a pod pulls its image":        {Symptom{IsBeingCreated: true}, 8 * m},
		"old pods serve":               {Symptom{IsBesideOldPods: true}, 4 * m},
		"its probe allows even more":   {Symptom{IsBesideOldPods: true, TimeToStart: 7 * m}, 7 * m},
		"the service often pauses":     {Symptom{UsualLength: 6 * m}, 6 * m},
		"a route is silent":            {Symptom{Missing: MissingAnswers{Minute: m, AreOfPart: true}}, 5 * m},
		"a small route is silent":      {Symptom{Missing: MissingAnswers{Minute: m, AreOfPart: true, AreOfSmallRoute: true}}, 10 * m},
		"many small routes are silent": {Symptom{Missing: MissingAnswers{Minute: m, AreOfSmallRoute: true}}, 4 * m},
		"demand falls in a short bake": {Symptom{Missing: MissingAnswers{Minute: m / 2, MayBeDemand: true}}, 4 * m},
	} {
		s := c.symptom
		s.Patience = 2 * m
		for lasted := time.Duration(0); lasted < time.Hour; lasted += 15 * time.Second {
			s.Lasted, s.Age = lasted, lasted
			if got := IsOnHold(s); got != (lasted < c.hold) {
				t.Errorf("%s: on hold after %s: %t, want a hold of %s", name, lasted, got, c.hold)
				break
			}
		}
	}
}

func TestOnlyHarmlessRestartsAwaitTheNext(t *testing.T) {
	t.Parallel()
	harmless := Restarts{Uptime: 5 * time.Minute, AreAtSameAge: true, LoseNothing: true}
	harmful := Restarts{Uptime: 5 * time.Minute, AreAtSameAge: true}
	for r, want := range map[RecentRestarts]bool{
		{Restarts: harmless, SinceLast: 4 * time.Minute}: true,
		{Restarts: harmless, SinceLast: 6 * time.Minute}: false,
		{Restarts: harmful, SinceLast: 4 * time.Minute}:  false,
	} {
		if got := IsOnHold(Symptom{Restarts: r}); got != want {
			t.Errorf("%+v: on hold: %t", r, got)
		}
	}
}
