package counting

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestEveryNumberKeepsItsBits(t *testing.T) {
	number := rapid.OneOf(
		rapid.Map(rapid.Uint64(), math.Float64frombits), rapid.Map(rapid.Int64(), func(n int64) float64 { return float64(n) }),
		rapid.SampledFrom([]float64{0.5, math.Copysign(0, -1), math.NaN(), math.Inf(1), math.Inf(-1), 1 << 48, 1<<48 + 1, 1 << 63}))
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.SliceOf(number).Draw(t, "numbers")
		var bytes []byte
		for _, n := range numbers {
			bytes = appendPacked(bytes, n)
		}
		for _, want := range numbers {
			var got float64
			if got, bytes = cutPacked(bytes); math.Float64bits(got) != math.Float64bits(want) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	})
}
