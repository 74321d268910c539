package main

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestThePublishedSeedsAreTheDefaults(t *testing.T) {
	for name, c := range map[string]struct {
		seed, days, aftermath string
		daysCount             int
	}{
		"without -seed":              {"", "1400000", "1500000", 60},
		"zero is a seed":             {"0", "0", "0", 150},
		"so is the default of -draw": {"1100000", "1100000", "1100000", 150},
	} {
		t.Run(name, func(t *testing.T) {
			t.Cleanup(func() { *firstSeed = seedFlag{} })
			if c.seed != "" {
				if err := flag.Set("seed", c.seed); err != nil {
					t.Fatal(err)
				}
			}
			nothing := regexp.MustCompile("^$") // the error then describes the first seed
			if err := measureDrawnDays(nothing); !strings.Contains(fmt.Sprint(err), "seed="+c.days+" ") {
				t.Errorf("-days: %v", err)
			}
			if err := measureAftermaths(nothing); !strings.Contains(fmt.Sprint(err), "seed="+c.aftermath+" ") {
				t.Errorf("-aftermath: %v", err)
			}
			if got := chooseDaysCount(); got != c.daysCount {
				t.Errorf("-days draws %d services, want %d", got, c.daysCount)
			}
		})
	}
}
