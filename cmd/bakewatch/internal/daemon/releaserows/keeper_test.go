package releaserows

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/client/past"
	"github.com/bakewatch/bakewatch/cmd/bakewatch/internal/year"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/integrations/web/dashboard"
	"github.com/bakewatch/bakewatch/internal/releaserow"
	_ "github.com/bakewatch/bakewatch/internal/testkit/testheap"
	"github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/watcher"
	"github.com/bakewatch/bakewatch/watcher/record"
	"github.com/bakewatch/bakewatch/watcher/report"
)

var endOfYear = time.Date(2026, 12, 31, 12, 0, 0, 0, time.UTC)

// playedJournal keeps the entries as they were given, with the sequence that they must follow.
type playedJournal struct {
	watcher.Journal
	entries []watcher.Entry
}

func (j *playedJournal) AppendIfLaneUnchanged(_ context.Context, e watcher.Entry) (watcher.Entry, error) {
	j.entries = append(j.entries, e)
	return e, nil
}

// playYear's seed gives it rollbacks, a question and a false alarm.
var playYear = sync.OnceValues(func() ([]watcher.Entry, error) {
	dir, err := os.MkdirTemp("", "year")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	var played playedJournal
	err = year.Fleet{Services: 8, Deployments: 100, Seed: 179, EndsAt: endOfYear}.WriteJournal(context.Background(), dir, &played)
	return played.entries, err
})

// site is a real server that is given the year bit by bit.
type site struct {
	*testing.T
	conn           *nats.Conn
	journal        *nats.Journal
	facts          *nats.FactStore
	year, appended []watcher.Entry
	log            strings.Builder
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newSite(t *testing.T) *site {
	s := &site{T: t, year: must(playYear())}
	s.conn = must(nats.StartOrConnectAndEnsureStreams(t.Context(), nats.Config{StoreDir: t.TempDir(), IsScratch: true, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)}))
	t.Cleanup(func() { _ = s.conn.Close(context.Background()) })
	s.journal, s.facts = must(s.conn.Journal(t.Context())), must(s.conn.FactStore(t.Context()))
	return s
}

func (s *site) appendUpTo(count int) {
	for _, e := range s.year[len(s.appended):count] {
		s.appended = append(s.appended, must(s.journal.AppendIfLaneUnchanged(s.Context(), e)))
	}
}

// start does what Run does until it has caught up and stored its rows.
func (s *site) start() *Keeper {
	s.Helper()
	s.log.Reset()
	k := &Keeper{
		Conn: s.conn, Journal: s.journal, Facts: s.facts, History: dashboard.NewHistory(endOfYear), Log: slog.New(slog.NewTextHandler(&s.log, nil)),
		Belongs: func(watcher.Entry) bool { return true }, IsActive: func() bool { return true },
	}
	k.followedSeq.Store(must(k.load(s.Context())))
	k.History.MarkCaughtUp()
	if err := k.save(s.Context()); err != nil {
		s.Fatal(err)
	}
	return k
}

type storedFacts map[string][]byte

func (s *site) readFacts() storedFacts {
	stored := storedFacts{}
	for _, fact := range must(s.facts.ListFactsOfKind(s.Context(), factKind)) {
		stored[fact.Key] = fact.Value
	}
	return stored
}

func (s *site) replaceFacts(with storedFacts) {
	var errs []error
	for key := range s.readFacts() {
		errs = append(errs, s.facts.Delete(s.Context(), factKind, key))
	}
	for key, value := range with {
		errs = append(errs, s.facts.Put(s.Context(), factKind, key, value))
	}
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

// describe has all that users can get of a history.
func describe(releases *report.History, records *record.RuleRecordBuilder) string {
	var all strings.Builder
	for _, environment := range []string{"production", "staging"} {
		r := releases.BuildReport(report.Scope{To: endOfYear, Environment: environment})
		all.Write(must(json.MarshalIndent(r, "", " ")))
		for _, release := range r.Releases {
			all.WriteString(release.Markdown(time.UTC))
		}
	}
	all.Write(must(json.MarshalIndent(records.BuildRecordsSince(endOfYear.AddDate(-2, 0, 0), endOfYear), "", " ")))
	return all.String()
}

func (s *site) expectSameAsJournal(k *Keeper) {
	s.Helper()
	folded := past.New(releaserow.Query{OfRules: true})
	for _, e := range s.appended {
		folded.AddEntry(e)
	}
	want := describe(&folded.Releases, folded.Records)
	k.History.Edit(func(releases *report.History, records *record.RuleRecordBuilder) {
		s.expectSameText("on pages", describe(releases, records), want)
	})
	ofReport := must(past.ReadRows(s.Context(), k.ListReleaseRows, releaserow.Query{}))
	ofRules := must(past.ReadRows(s.Context(), k.ListReleaseRows, releaserow.Query{OfRules: true}))
	s.expectSameText("in commands", describe(&ofReport.Releases, ofRules.Records), want)
}

func (s *site) expectSameText(where, got, want string) {
	s.Helper()
	gotLines, wantLines := strings.Split(got+"\nend", "\n"), strings.Split(want+"\nend", "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			s.Fatalf("%s after %d entries, line %d is\n%s\nbut the journal says\n%s", where, len(s.appended), i, gotLines[i], wantLines[i])
		}
	}
}

func TestYearHasEveryKindOfRelease(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.appendUpTo(len(s.year))
	var text string
	s.start().History.Edit(func(releases *report.History, records *record.RuleRecordBuilder) { text = describe(releases, records) })
	for _, want := range []string{"passed", "was rolled back", "was flagged by mistake", "breaches a rule", "is being watched", "Failed requests"} {
		if !strings.Contains(text, want) {
			t.Errorf("no report says %q", want)
		}
	}
}

func TestRestartReadsRowsInsteadOfTheJournal(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.appendUpTo(len(s.year))
	s.start()
	if !strings.Contains(s.log.String(), "building the rows") {
		t.Errorf("the first start said: %s", &s.log)
	}
	stored := s.readFacts()
	s.expectSameAsJournal(s.start())
	if s.log.Len() > 0 || !maps.EqualFunc(stored, s.readFacts(), bytes.Equal) {
		t.Errorf("the second start changed rows, or said: %s", &s.log)
	}
}

// Old rows are what a downgrade leaves, newer ones a restore, and a mix of them a kill.
func TestReportsEqualTheJournalsWhateverHappenedToTheRows(t *testing.T) {
	t.Parallel()
	const seeds, stops = 3, 5
	future := newSite(t)
	future.appendUpTo(len(future.year))
	future.start()
	for seed := range testsize.Seeds(uint64(seeds)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s, random := newSite(t), rand.New(rand.NewPCG(seed, 0))
			versions := []storedFacts{{}, future.readFacts()}
			for left := stops; left > 0; left-- {
				s.appendUpTo(min(len(s.year), len(s.appended)+1+random.IntN(2*len(s.year)/stops)))
				s.expectSameAsJournal(s.start())
				versions = append(versions, s.readFacts())
				s.replaceFacts(mixFacts(random, versions))
				s.expectSameAsJournal(s.start())
			}
		})
	}
}

// mixFacts takes one version, and replaces a few of its rows.
func mixFacts(random *rand.Rand, versions []storedFacts) storedFacts {
	mixed := maps.Clone(versions[random.IntN(len(versions))])
	for _, key := range slices.Sorted(maps.Keys(versions[1])) {
		other, exists := versions[random.IntN(len(versions))][key]
		switch luck := random.IntN(40); {
		case luck == 0:
			mixed[key] = []byte("{")
		case luck == 1 && exists:
			mixed[key] = bytes.Replace(other, []byte(`"format":"`), []byte(`"format":"older `), 1)
		case luck < 5 && exists:
			mixed[key] = other
		case luck < 5:
			delete(mixed, key)
		}
	}
	return mixed
}

func TestRowsExpireWithTheirEntries(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.appendUpTo(len(s.year))
	k, before := s.start(), len(s.readFacts())
	limits := must(s.conn.JetStream().Stream(t.Context(), nats.JournalStreamName)).CachedInfo().Config
	limits.MaxMsgs = int64(len(s.year) / 2) // drops the oldest like max_age, but to the entry
	must(s.conn.JetStream().UpdateStream(t.Context(), limits))
	s.appended = s.appended[len(s.year)-len(s.year)/2:]

	folded := past.New(releaserow.Query{})
	for _, e := range s.appended {
		folded.AddEntry(e)
	}
	scope := report.Scope{To: endOfYear}
	for when, keeper := range map[string]func() *Keeper{"while it runs": func() *Keeper { return k }, "after a restart": s.start} {
		read := must(past.ReadRows(t.Context(), keeper().ListReleaseRows, releaserow.Query{}))
		s.expectSameText(when, read.Releases.BuildReport(scope).Markdown(), folded.Releases.BuildReport(scope).Markdown())
	}
	if after := len(s.readFacts()); after > before*2/3 {
		t.Errorf("%d of %d rows are still stored", after, before)
	}
}

func TestRowsAreRefusedToAnotherBuildAndUntilTheyAreComplete(t *testing.T) {
	t.Parallel()
	for why, format := range map[string]string{"another build": "other", "still building": releaserow.Format()} {
		_, err := new(Keeper).ListReleaseRows(t.Context(), releaserow.Query{Format: format})
		if !errors.Is(err, watcher.ErrRefused) || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", why, err)
		}
	}
}
