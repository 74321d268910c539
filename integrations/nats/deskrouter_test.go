package nats_test

import (
	"context"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestOrderGoesToPartitionThatHasJustJoined(t *testing.T) {
	url := startExternalServer(t, server.Options{JetStream: true, StoreDir: t.TempDir()}).ClientURL()
	for _, partition := range []string{"old", "new"} {
		conn := connectWithConfig(t, nats.Config{ExternalServerURLs: url, Partition: partition, CreateStreams: true})
		claims, err := conn.NewClaimRegistry(t.Context())
		if err == nil {
			err = claims.AddClaims(t.Context(), map[string]nats.WantedService{partition: {Environments: []string{"production"}}})
		}
		if err != nil {
			t.Fatal(err)
		}
		if partition == "old" { // it doesn't follow the claims, as if they were late
			serveDesk(t, conn, nats.DeskServerConfig{Desk: obedientDesk{}, Claims: claims, SeenSignatureStore: openFactStore(t, conn)})
		}
	}
	router := connectWithConfig(t, nats.Config{ExternalServerURLs: url}).NewDeskRouter(nil, "")
	order := watcher.RollbackArmingOrder{RequesterProof: authority.NewClaimedLocalNameProof("ana"), DisarmedReason: "test"}
	if err := router.DisarmRollbacks(t.Context(), order); err == nil || !strings.Contains(err.Error(), "partition new") {
		t.Errorf("got %v, want an error about the partition that didn't answer", err)
	}
}

type obedientDesk struct{ watcher.Desk }

func (obedientDesk) DisarmRollbacks(context.Context, watcher.RollbackArmingOrder) error { return nil }
