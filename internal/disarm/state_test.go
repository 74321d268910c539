package disarm

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// A service is disarmed exactly while an order covers it, and no news calls it armed before then.
func TestEndingAnOrderEndsNoOther(t *testing.T) {
	owners := map[string][]string{"till": {"pay"}, "ledger": {"pay", "books"}, "find": {"search"}}
	keys := []string{AllKey, "till", "ledger", "find", TeamKey("pay"), TeamKey("books")}
	holders := map[string][]string{"till": {"*", "till", "team pay"}, "ledger": {"*", "ledger", "team pay", "team books"}, "find": {"*", "find"}}
	s := State{Reasons: map[string]string{}, ListOwners: func(service string) []string { return owners[service] }}
	s.ListServices = func() []string { return slices.Collect(maps.Keys(owners)) }
	dice := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		key := keys[dice.IntN(len(keys))]
		delete(s.Reasons, key)
		if dice.IntN(4) == 0 {
			s.Reasons[key] = "by " + key
		}
		for service, its := range holders {
			isHeld := false
			for _, holder := range its {
				isHeld = isHeld || s.Reasons[holder] != ""
			}
			if got := s.FindReason(service); (got != "") != isHeld {
				t.Fatalf("with %v, %s has the reason %q", s.Reasons, service, got)
			}
			news := s.DescribeChange(key, "ana", "")
			isCalledArmed := strings.HasPrefix(news, "Rollbacks are allowed again") && !strings.Contains(news, "except")
			if isHeld && s.Covers(key, service) && isCalledArmed {
				t.Fatalf("with %v, the news is wrong about %s: %s", s.Reasons, service, news)
			}
		}
	}
}
