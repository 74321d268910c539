package history

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher/internal/target"
)

var noon = time.Date(2026, 1, 12, 12, 0, 0, 0, time.UTC)

func at(minute int) time.Time { return noon.Add(time.Duration(minute) * time.Minute) }

func announced(version string, minute int) Row {
	return Row{Version: version, From: at(minute), KnownBy: Event}
}

func seen(version string, minute int) Row {
	return Row{Version: version, From: at(minute), KnownBy: Executor, Role: Seen, Dispute: Dispute{Text: version + " is live."}}
}

func TestPredecessorIsTheRowBefore(t *testing.T) {
	bad := Rows{}.With(announced("1.0", 0)).With(announced("1.1", 10))
	next := announced("1.2", 30)
	for name, c := range map[string]struct {
		rows Rows
		want string
	}{
		"events":                      {bad.With(next), "1.1"},
		"a fix by hand":               {bad.With(seen("1.1.1", 20)).With(next), "1.1.1"},
		"a witness that took it back": {bad.With(seen("1.1.1", 20)).WithAgreement().With(next), "1.1"},
		"a stray instance":            {bad.With(Row{Version: "0.9", Role: Beside}).With(next), "1.1"},
		"an event after its rollout":  {bad.With(seen("1.2", 29)).With(next), "1.1"},
		"a cancellation":              {bad.WithCancellation("1.0").With(next), "1.0"},
		"right after a rollback":      {bad.With(Row{Version: "1.0", From: at(20), KnownBy: Rollback}), ""},
		"found later":                 {bad.With(next).WithPredecessor(Row{Version: "1.1.1", KnownBy: Label}), "1.1.1"},
	} {
		if got := c.rows.Predecessor().Version; got != c.want {
			t.Errorf("%s: the predecessor is %q, want %q", name, got, c.want)
		}
	}
}

func TestHealthBelongsToTheRowInWhoseTimeItWasMeasured(t *testing.T) {
	harm := &target.Record{Harm: "40% of requests fail."}
	rows := Rows{}.With(announced("1.1", 0)).With(seen("1.1.1", 9)).WithWatchEnded(7, "1.1", harm).WithMark(ServedWell, "1.1.1").With(announced("1.2", 180))
	if bad := rows.OfWatch(7, "1.1"); bad.Record != harm || !bad.Until.Equal(at(9)) || rows.Has(ServedWell, "1.1") {
		t.Errorf("1.1 must end with the fix, and keep its harm: %+v", bad)
	}
	if fix := rows.Successor(7); fix.Version != "1.1.1" || fix.Record != nil || !fix.Until.Equal(at(180)) {
		t.Errorf("the fix is %+v", fix)
	}
}

func TestTrimmingKeepsTheTargetAndTheBadTimes(t *testing.T) {
	rows := Rows{}.With(announced("1.0", 0)).WithMark(Healthy, "1.0").With(announced("1.1", 10)).WithWatchEnded(1, "1.1", nil).With(announced("1.2", 20))
	badTime := rules.TimeRange{From: at(10), To: at(20)}
	rows = rows.WithoutWatch(1, badTime, "1.0")
	if kept := rows.Last(Row.isVouchedFor); kept.Version != "1.0" || !kept.From.Equal(at(0)) {
		t.Errorf("the target's row is %+v", kept)
	}
	if got := rows.ListForgottenBadTimes(); !slices.Equal(got, []rules.TimeRange{badTime}) {
		t.Errorf("the bad times are %v", got)
	}
	later := rows.WithWatchEnded(2, "1.2", nil).With(Row{Version: "2.0", From: at(21).Add(longestBaseline)}).WithoutWatch(2, rules.TimeRange{}, "1.2")
	if got := later.ListForgottenBadTimes(); got != nil {
		t.Errorf("no baseline reaches %v", got)
	}
}

func TestRowsAreABoundedValueWhateverTheWitnessesSay(t *testing.T) {
	const marks = 3
	for seed := range uint64(3) {
		random := rand.New(rand.NewPCG(seed, 1))
		rows, expected := Rows{}.With(announced("0", 0)), "0"
		for minute := 1; minute < 1000; minute++ {
			version, before, copied := fmt.Sprint(random.IntN(400)), rows, slices.Clone(rows)
			switch random.IntN(8) {
			case 0:
				rows, expected = rows.With(announced(version, minute)), version
			case 1:
				rows = rows.With(seen(version, minute))
			case 2:
				rows = rows.WithAgreement()
			case 3:
				rows, expected = rows.WithCancellation(version), version
			case 4:
				rows, expected = rows.WithReturn(version, at(minute)), version
			case 5:
				rows = rows.WithPredecessor(Row{Version: version, KnownBy: Label})
			default:
				rows = rows.WithMark([marks]Mark{Healthy, Left, Unannounced}[random.IntN(marks)], version)
			}
			disputes := slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return !r.isDisputed() })
			switch {
			case !reflect.DeepEqual(before, copied):
				t.Fatalf("seed %d, minute %d: the receiver has changed", seed, minute)
			case rows.Expected().Version != expected, rows.Predecessor().Version == expected:
				t.Fatalf("seed %d, minute %d: %q follows %q, want %q", seed, minute, rows.Expected().Version, rows.Predecessor().Version, expected)
			case len(disputes) > 1, len(rows) > marks*maxMarked+maxUnwatched+1:
				t.Fatalf("seed %d, minute %d: %d rows with %d disputes", seed, minute, len(rows), len(disputes))
			}
		}
	}
}
