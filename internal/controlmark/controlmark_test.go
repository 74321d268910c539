package controlmark

import (
	"fmt"
	"math/rand/v2"
	"testing"

	kuberand "k8s.io/apimachinery/pkg/util/rand"
)

func TestAControlsReplicaSetIsToldFromEveryRevision(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for range 1000 {
		number := fmt.Sprint(random.Uint32() >> random.IntN(32))
		revision, own := "web-shop-"+kuberand.SafeEncodeString(number), "web-shop-"+Hash("web-shop", number)
		if IsReplicaSet(revision) || !IsReplicaSet(own) {
			t.Fatalf("got %t for the revision %s, and %t for the control %s", IsReplicaSet(revision), revision, IsReplicaSet(own), own)
		}
	}
}
