package cause

import (
	"testing"

	"github.com/bakewatch/bakewatch/rules"
)

func TestSharedHostShareCountsOnlyAffectedHosts(t *testing.T) {
	others := []rules.InstanceEventCounts{{Name: "10.0.0.1:9100"}, {Name: "node-2"}, {Name: "[fd00::1]:80"}, {Name: "127.0.0.1:80"}, {Name: "[::1]:80"}, {Name: "localhost:80"}}
	for name, test := range map[string]struct {
		affected []rules.InstanceEventCounts
		want     float64
	}{
		"no affected instances":          {nil, 0},
		"same host, other port":          {[]rules.InstanceEventCounts{{Name: "10.0.0.1:80", BadEvents: 1}}, 1},
		"other host":                     {[]rules.InstanceEventCounts{{Name: "10.0.0.11:9100", BadEvents: 1}}, 0},
		"one of two hosts":               {[]rules.InstanceEventCounts{{Name: "node-2:80", BadEvents: 1}, {Name: "node-3:80", BadEvents: 1}}, 0.5},
		"healthy instances don't count":  {[]rules.InstanceEventCounts{{Name: "node-2:80"}, {Name: "node-3:80", BadEvents: 1}}, 0},
		"loopback addresses don't count": {[]rules.InstanceEventCounts{{Name: "127.0.0.1:81", BadEvents: 1}, {Name: "[::1]:81", BadEvents: 1}, {Name: "localhost:81", BadEvents: 1}}, 0},
		"IPv6":                           {[]rules.InstanceEventCounts{{Name: "[fd00::1]:8080", BadEvents: 1}, {Name: "fd00::1", BadEvents: 1}}, 0.5},
	} {
		t.Run(name, func(t *testing.T) {
			if got := shareOfAffectedOnSharedHosts(test.affected, others); got != test.want {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}
