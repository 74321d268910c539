package derive

import (
	"testing"

	"github.com/bakewatch/bakewatch/integrations/kubernetes/workload"
)

func TestAnUntaggedImageIsUnprotectedButWatched(t *testing.T) {
	t.Parallel()
	follow(t, nil, func(f *follower) {
		f.apply(workload.Deployment, "shop/db", "mongo", "", "")
		f.expect("db.shop latest, plan true, event unset")
		if len(f.Unprotected) != 1 || len(f.Obstacles) != 1 {
			f.t.Errorf("without a tag: %q", f.Unprotected)
		}
		f.apply(workload.Deployment, "shop/db", "mongo:8", "", "")
		f.expect("db.shop 8, plan true, event unset")
		if len(f.Unprotected) > 0 {
			f.t.Errorf("with a tag: %q", f.Unprotected)
		}
	})
}
