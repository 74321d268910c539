package evaluate

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bakewatch/bakewatch/rules"
)

func TestEveryMemberOfMergedBatchesGetsItsOwnInstants(t *testing.T) {
	const maxInstants = 60
	random, asked, sent := rand.New(rand.NewPCG(1, 2)), 0, 0
	for range 300 {
		batches := map[Batch][]Batch{}
		for range 30 {
			b := Batch{Prometheus: []string{"a", "b"}[random.IntN(2)], From: time.Unix(5*random.Int64N(60), 0), Step: time.Duration(random.IntN(3)) * 5 * time.Second}
			b.To = b.From.Add(time.Duration(random.IntN(maxInstants)) * b.Step)
			batches[b] = []Batch{b}
		}
		asked += len(batches)
		for whole, parts := range Merge(batches, maxInstants) {
			sent++
			instants := make([]rules.QueryResult, whole.Len())
			for i := range instants {
				instants[i].Samples = []rules.Sample{{Value: float64(whole.From.Add(time.Duration(i) * whole.Step).Unix())}}
			}
			for _, part := range parts {
				want, got := part.Members[0], whole.Cut(part.Batch, instants)
				isRight := got[0].Samples[0].Value == float64(want.From.Unix()) && got[len(got)-1].Samples[0].Value == float64(want.To.Unix())
				if !isRight || whole.Prometheus != want.Prometheus || whole.Step != want.Step || len(instants) > min(maxInstants, 2*len(got)) || batches[want] == nil {
					t.Fatalf("%+v is part of %+v", want, whole)
				}
				delete(batches, want)
			}
		}
		if len(batches) > 0 {
			t.Fatalf("not sent: %v", batches)
		}
	}
	if sent >= asked {
		t.Errorf("%d batches became %d", asked, sent)
	}
}
