package memseries

import (
	"errors"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

func TestQueryGetsTheMatchingSamplesOfItsRange(t *testing.T) {
	var store Store
	for _, job := range []string{"shop", "cart"} {
		s, h := store.FindOrAdd(labels.FromStrings("job", job)), &histogram.FloatHistogram{}
		if err := errors.Join(s.Add(0, 1), s.Add(1, 1), s.AddHistogram(2, h), s.AddHistogram(3, h)); err != nil {
			t.Fatal(err)
		}
	}
	var times []int64
	q, _ := store.Querier(1, 2)
	for set := q.Select(t.Context(), true, nil, labels.MustNewMatcher(labels.MatchEqual, "job", "shop")); set.Next(); {
		for samples := set.At().Iterator(nil); samples.Next() != chunkenc.ValNone; {
			times = append(times, samples.AtT())
		}
	}
	if !slices.Equal(times, []int64{1, 2}) {
		t.Errorf("got samples at %v", times)
	}
}

func TestOnlyNewerSamplesAreAdded(t *testing.T) {
	var store Store
	store.FindOrAdd(labels.FromStrings("job", "shop", "version", "")).Add(2, 1)
	for at, want := range []error{storage.ErrOutOfOrderSample, storage.ErrOutOfOrderSample, storage.ErrDuplicateSampleForTimestamp, nil} {
		if err := store.FindOrAdd(labels.FromStrings("job", "shop")).Add(int64(at), 1); !errors.Is(err, want) {
			t.Errorf("at %d: got %v, want %v", at, err, want)
		}
	}
}
