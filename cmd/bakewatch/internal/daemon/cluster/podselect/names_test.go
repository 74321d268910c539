package podselect

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestAControlsPodIsAmongTheWorkloads(t *testing.T) {
	for length := 1; length < 70; length++ {
		name := strings.Repeat("a", length)
		pattern := regexp.MustCompile("^(" + MatchWorkloads([]workload.ID{{Kind: "Deployment", Name: name}}) + ")$")
		if pod := fmt.Sprintf("%.58sx2k4p", name+"-456789bcdf-"); !pattern.MatchString(pod) {
			t.Errorf("%s doesn't match %s", pattern, pod)
		}
	}
}
