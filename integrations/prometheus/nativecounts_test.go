package prometheus

import (
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

var nativeCountsByQuery = map[string]string{
	`sum(h_count{a="b"} offset 1m) / other_count`: `sum((h_count{a="b"} offset 1m or histogram_count(h{a="b"} offset 1m))) / other_count`,
	`rate(h_sum[5m] offset 1h)`:                   `(rate(h_sum[5m] offset 1h) or histogram_sum(rate(h[5m] offset 1h)))`,
	`timestamp({__name__="h_count"})`:             `(timestamp({__name__="h_count"}) or timestamp({__name__="h"}))`,
	`count_over_time(h_count[1h])`:                `(count_over_time(h_count[1h]) or count_over_time(h[1h]))`,
	`rate(h_count[5m:1m])`:                        `rate((h_count or histogram_count(h))[5m:1m])`,
	`quantile_over_time(0.5, h_count[1h])`:        `quantile_over_time(0.5, h_count[1h])`,
	`up{job="h_count"}`:                           `up{job="h_count"}`,
}

func TestNativeHistogramStandsForItsCountAndSum(t *testing.T) {
	for query, want := range nativeCountsByQuery {
		if got := addNativeCounts(query, []string{"h"}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzNativeCountsKeepAQueryValid(f *testing.F) {
	for query := range nativeCountsByQuery {
		f.Add(query)
	}
	f.Add(`topk(scalar(h_count), h_sum)`)
	f.Fuzz(func(t *testing.T, query string) {
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(query); err != nil {
			return
		}
		if _, err := parser.NewParser(parser.Options{}).ParseExpr(addNativeCounts(query, []string{"h"})); err != nil {
			t.Error(err)
		}
	})
}
