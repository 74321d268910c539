package lanes

import (
	"context"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestAWatchHearsOfItsWorkloadInOtherNamespaces(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ service, environment, image, want string }{
		{"cart.shop-us", "production", "", "2 was rolled back in namespace shop-us."},
		{"cart.shop", "production", "", "2 was rolled back in namespace shop."},
		{"cart.ohio", "production", "us.example.com:5000/shop/cart@sha256:1", "2 was rolled back in namespace ohio."},
		{"cart.shop-staging", "staging", "shop/cart:2", "2 was rolled back in staging."},
		{"cart.blog", "production", "", ""},
		{"cart.shop-us", "production", "eu.example.com/blog/cart:2", ""},
		{"worker.shop-us", "production", "shop/cart:2", ""},
	} {
		var x environmentIndex
		var got string
		tell := func(_ context.Context, _ rules.LaneID, in watcher.LaneInput) error {
			got += in.Elsewhere.Text
			return nil
		}
		d := rules.Deployment{Service: "cart.shop-prod", Environment: "production", Version: "2", Image: "eu.example.com/shop/cart:2"}
		own := watcher.Lane{ID: d.LaneID()}.WithEntryApplied(watcher.Entry{Seq: 1, Kind: watcher.EntryWatchOpened, Deployment: &d, Plan: &rules.Plan{}, Ledger: &watcher.Ledger{}})
		x.Put(&own, true)
		x.Tell(t.Context(), time.Time{}, tell)

		other := rules.LaneID{Service: c.service, Environment: c.environment}
		x.Put(&watcher.Lane{ID: other, LastEntrySeq: 2, Ledger: watcher.Ledger{Image: c.image, QuarantinedVersions: []string{"2"}}}, false)
		x.Tell(t.Context(), time.Time{}, tell)
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
