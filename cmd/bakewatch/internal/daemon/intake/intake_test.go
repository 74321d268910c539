package intake

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/clock"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/daemon/settings"
	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/nats/signing"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/kinds"
	"github.com/bakewatch/bakewatch/watcher"
)

func newTestReceiver(t *testing.T, sections string) *Receiver {
	t.Helper()
	path := filepath.Join(t.TempDir(), "bakewatch.toml")
	os.WriteFile(path, []byte("plans = ['plans/*.toml']\ncluster = 'main'\n[nats]\nstore = 'nats'\n[prometheus.main]\nurl = 'http://127.0.0.1:9'\n"+sections), 0o600)
	file, problems := configs.LoadDaemonConfig(path, configs.ComponentCatalog{RuleKinds: kinds.AllRuleKinds()})
	if file == nil {
		t.Fatal(problems)
	}
	r := &Receiver{Settings: &settings.Current{AtStart: file}, Clock: clock.New()}
	r.Settings.Store(&settings.Snapshot{LoadedConfig: configs.LoadedConfig{DaemonConfig: file}})
	return r
}

func TestSignatureAgeCountsUntilEventIsStored(t *testing.T) {
	ci, _ := signing.GenerateKey()
	d := newTestReceiver(t, "[trust]\nrequired = true\n[trust.announcer.ci]\nservices = ['checkout']\nnkeys = ['"+ci.PublicKey()+"']\n")
	deployment := rules.Deployment{Service: "checkout", Environment: "production"}
	long := time.Now().Add(-48 * time.Hour)
	for name, test := range map[string]struct {
		stored time.Time
		want   error
	}{
		"stored at once":           {long.Add(time.Second), nil},
		"stored ten minutes later": {long.Add(10 * time.Minute), signing.ErrWrongSignatureTime},
		"stored two days later":    {time.Now(), signing.ErrWrongSignatureTime},
	} {
		in := nats.ReceivedMessage{Subject: "deployments.production.checkout", Data: []byte(`{"version": "1"}`), Seq: 7, StoredAt: test.stored}
		in.Headers, _ = ci.Sign(signing.SignedContent{Subject: in.Subject, Body: in.Data}, long)
		for range 2 {
			if err := d.authenticateEvent(in, &deployment); !errors.Is(err, test.want) || (err == nil) != (test.want == nil) {
				t.Errorf("%s: %v, want %v", name, err, test.want)
			}
		}
	}
}

func TestEventsOfOneServiceAreOrderedAcrossSubjects(t *testing.T) {
	h := newTestReceiver(t, "[events.cd]\nsubject = 'cd'\nwhen = 'has(body.tag)'\nservice = 'body.app'\nversion = 'body.tag'\n")
	withoutBody := h.eventOrderingKey(nats.ReceivedMessage{Subject: "deployments.production.shop"})
	if key := h.eventOrderingKey(nats.ReceivedMessage{Subject: "cd", Data: []byte(`{"app": "shop", "tag": "1"}`)}); key != withoutBody {
		t.Errorf("got the keys %s and %s", key, withoutBody)
	}
}

func TestReadyDoesNotWaitForAJournalThatHangs(t *testing.T) {
	ctx, giveUp := context.WithCancel(t.Context())
	_, err := prepareUnlessBusy(ctx, func(context.Context, watcher.Preparation) (watcher.Candidate, error) {
		giveUp()
		<-t.Context().Done()
		return watcher.Candidate{}, nil
	}, watcher.Preparation{})
	if err == nil || !strings.Contains(err.Error(), "busy") {
		t.Error(err)
	}
}
