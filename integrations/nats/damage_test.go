package nats_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
)

func TestRandomDamageIsLoudAndHarmless(t *testing.T) { damageAtRandom(t, 0, testsize.Seeds(uint64(8))) }

// damageAtRandom damages one or two files of a store for each seed, and then deploys a bad version of every service.
func damageAtRandom(t *testing.T, fromSeed, seeds uint64) {
	t.Helper()
	withRecord, released := newStoreWithPast(t, true), newStoreWithPast(t, false)
	// Some seeds wait seconds for a server that can't deliver a message, so more run at once than t.Parallel allows.
	var running errgroup.Group
	running.SetLimit(4 * min(runtime.GOMAXPROCS(0), 4))
	for seed := fromSeed; seed < fromSeed+seeds; seed++ {
		damage := func(t *testing.T) {
			random, past := rand.New(rand.NewPCG(seed, 1)), withRecord
			if seed%4 == 0 {
				past = released
			}
			s := past.clone(t)
			s.isScratch = true // the damage is done before it starts
			s.isExternal = seed%8 == 1 || seed%8 == 3
			if seed%4 == 1 { // as after a crash
				s.must(os.Remove(s.path("BAKEWATCH_JOURNAL/msgs/index.db")))
			}
			mustPage := s.damageOneFile(random)
			if seed%4 == 2 {
				mustPage = s.damageOneFile(random) || mustPage
			}
			foreseen := s.verifyCopy()
			s.start()
			for _, service := range keptServices {
				isDoubted := s.lanes[laneOf(service)].Ledger.DamagedEntrySeq != 0
				mustPage = mustPage || isDoubted
				if target := s.deployBad(service, "9-bad"); isDoubted && target != "" || !isDoubted && target != safeTargets[service] {
					t.Errorf("%s went back to %q; doubted: %t", service, target, isDoubted)
				}
			}
			if _, err := s.keeper.ReadEntriesToRebuildLane(t.Context(), laneOf("shop")); err != nil {
				t.Errorf("the daemon would load again: %v", err)
			}
			pages, flaws := s.deliver(), s.verify()
			if pages == "" && (mustPage || len(flaws) > 0) {
				t.Errorf("no one was paged; flaws: %v", flaws)
			}
			if (pages == "") != (len(foreseen) == 0) {
				t.Errorf("verify found %v, but the daemon paged %q", foreseen, pages)
			}
		}
		running.Go(func() error { t.Run(fmt.Sprint("seed=", seed), damage); return nil })
	}
	running.Wait()
}

// damageOneFile reports whether data is lost. The server rebuilds indexes, and a channel's position can't be checked.
func (s *keptStore) damageOneFile(random *rand.Rand) bool {
	var names []string
	s.must(fs.WalkDir(os.DirFS(s.path(".")), ".", func(name string, _ fs.DirEntry, err error) error {
		if content, _ := os.ReadFile(s.path(name)); len(content) > 0 {
			for range map[string]int{journalBlock: 30, "BAKEWATCH_FACTS/msgs/1.blk": 8}[name] + 1 {
				names = append(names, name)
			}
		}
		return err
	}))
	name, how := names[random.IntN(len(names))], []string{"zeroed", "zeroed", "cut", "cut", "flipped", "flipped", "missing"}[random.IntN(7)]
	if s.isExternal { // its other files are the server's business
		name = journalBlock
	}
	isChanged := true
	s.edit(name, func(old []byte) []byte {
		b, at := bytes.Clone(old), random.IntN(len(old))
		s.Logf("%s: %s at %d of %d", name, how, at, len(b))
		switch how {
		case "zeroed":
			clear(b[at/512*512 : min(at/512*512+4096, len(b))])
		case "flipped":
			b[at] ^= 1 << random.IntN(8)
		default:
			if strings.HasPrefix(name, "BAKEWATCH_FACTS/msgs/1") { // within a record: one that is gone whole may never have been written
				at = max(bytes.LastIndex(b[:at], []byte("bakewatch.fact")), 1)
			}
			b = b[:at]
		}
		isChanged = !bytes.Equal(b, old)
		return b
	})
	if how == "missing" {
		s.must(os.Remove(s.path(name)))
	}
	return isChanged && (path.Ext(name) == ".blk" || strings.Contains(name, "/meta."))
}
