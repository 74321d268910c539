package loop_test

import (
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestServicesThatFailFromOneCommitAreNoOutageAndCountOnce(t *testing.T) {
	t.Parallel()
	s := &store{services: []string{"a", "b", "c", "d", "e", "well"}}
	s.run(t, func() {
		s.setBadVersions("a-2", "b-2", "c-2", "d-2", "e-2")
		for _, service := range s.services {
			s.Lock()
			s.live[service] = service + "-2"
			s.Unlock()
			s.deployAndAnnounce(service+"-2", func(d *rules.Deployment) { d.Service, d.Image, d.Commit = service, service+":2", "4f2a9c8" })
		}
		s.advanceFakeTime(3 * time.Minute)
		s.expectLive("111112")
		if charges := s.budgetCharges(); len(charges) != 1 {
			t.Errorf("%d charges", len(charges))
		}
	})
}
