//go:build long

package nats_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher"
)

const killedStoreEnvVar = "BAKEWATCH_TEST_KILLED_STORE"

func TestManyKillsAreNoDamage(t *testing.T) {
	if dir := os.Getenv(killedStoreEnvVar); dir != "" {
		(&keptStore{T: t, dir: dir, now: time.Now()}).writeUntilKilled()
	}
	t.Parallel()
	for i := range testsize.Choose(25, 100) {
		t.Run(fmt.Sprint("store=", i), func(t *testing.T) {
			s := newKeptStore(t)
			for range 3 {
				s.startWriterAndKill()
			}
			s.start()
			found, err := s.journal.Verify(t.Context(), func(e watcher.Entry) {
				if e.NoteTopic == watcher.NoteTopicStoreDamaged {
					t.Error(e.Text)
				}
			})
			if err != nil || len(found.Violations) > 0 {
				t.Errorf("flaws %v, %v", found.Violations, err)
			}
		})
	}
}

// startWriterAndKill kills soon after one of the writer's three dots, so that a slow machine reaches every stage too.
func (s *keptStore) startWriterAndKill() {
	writer := exec.CommandContext(s.Context(), os.Args[0], "-test.run=^TestManyKillsAreNoDamage$", "-test.timeout=5m")
	writer.Env = append(os.Environ(), killedStoreEnvVar+"="+s.dir)
	output, err := writer.StdoutPipe()
	s.must(err)
	s.must(writer.Start())
	dots := make([]byte, 1+rand.IntN(3))
	_, err = io.ReadFull(output, dots)
	s.must(err)
	kill := time.AfterFunc(rand.N(40*time.Millisecond), func() { _ = writer.Process.Kill() })
	defer kill.Stop()
	rest, _ := io.ReadAll(output)
	if _ = writer.Wait(); writer.ProcessState.Exited() {
		s.Fatalf("the writer ended by itself: %s%s", dots, rest)
	}
}

func (s *keptStore) writeUntilKilled() {
	ctx := s.Context()
	os.Stdout.WriteString(".")
	s.must(s.open())
	os.Stdout.WriteString(".")
	s.must(s.load())
	s.setMaxAge(nats.DeadLetterStreamName, 1000*time.Hour+rand.N(time.Hour))
	facts, err := s.conn.FactStore(ctx)
	s.must(err)
	lease, err := s.conn.NewLease(ctx, nats.LeaseTiming{RenewInterval: 10 * time.Millisecond})
	s.must(err)
	phone, err := s.newPhone(func(context.Context, watcher.Entry, []watcher.Entry, int) error { return nil })
	s.must(err)
	go phone.Run(ctx)
	go s.keeper.Run(ctx)
	go lease.RunWheneverHeld(ctx, newFakeLeaseHolder().reportStartAndWaitForStop)
	go func() {
		for large := bytes.Repeat([]byte("x"), 1<<20); ; { // fills blocks, which the server then compacts and removes
			_ = facts.Put(ctx, nats.FactKindLastGoodPlan, fmt.Sprint(rand.IntN(3)), large[:rand.IntN(len(large))])
		}
	}()
	os.Stdout.WriteString(".")
	for {
		s.pass(fmt.Sprint("service-", rand.Uint64()), "1")
	}
}
