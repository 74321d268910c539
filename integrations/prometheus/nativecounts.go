package prometheus

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/bakewatch/bakewatch/rules/promql"
)

// This file lets a native histogram stand for its _count and _sum. It is done here, so that rules, init, try and
// people's own queries all see the same series. Queries about classic histograms are sent unchanged.

const (
	// classicFor is how late the first native series of a metric may be noticed.
	classicFor = time.Minute
	// nativeProbeTimeout keeps a slow server from delaying the query that waits for the probe.
	nativeProbeTimeout = 3 * time.Second
	// nativeProbe also looks before a gap of a rollout.
	nativeProbe = `count(histogram_count({__name__=%[1]q}) or histogram_count({__name__=%[1]q} offset 10m))`
	// defaultLookBack is how old the sample of an instant vector may be.
	defaultLookBack = 5 * time.Minute
)

// histogramPart matches a metric's name, and no function or value of a label.
var histogramPart = regexp.MustCompile(`(?:^|[\s(,]|\{"|__name__=")([\w:.]+)_(?:count|sum)(?:$|[^\w(])`)

// nativeMetrics remembers which histograms a server has native series of.
type nativeMetrics struct{ byName sync.Map }

type nativeState struct {
	mu       sync.Mutex
	isNative bool
	probedAt time.Time // the latest instant that was asked for
}

func (q boundQuery) isNative(ctx context.Context, metric string, at time.Time) bool {
	stored, _ := q.source.native.byName.LoadOrStore(metric, &nativeState{})
	state, _ := stored.(*nativeState)
	state.mu.Lock()
	defer state.mu.Unlock()
	if state.isNative || at.Sub(state.probedAt) < classicFor {
		return state.isNative
	}
	probeCtx, cancel := context.WithTimeout(ctx, nativeProbeTimeout)
	defer cancel()
	probe := boundQuery{source: q.source, priority: q.priority}
	response, failed := probe.send(probeCtx, fmt.Sprintf(nativeProbe, metric), takeResponse(newTimeGrid(at, at, 0), true), nil)
	defer response.release()
	state.isNative = failed == nil && len(response.series) > 0
	if ctx.Err() == nil {
		state.probedAt = at
	}
	return state.isNative
}

func (q boundQuery) withNativeCounts(ctx context.Context, promQL string, at time.Time) string {
	if !strings.Contains(promQL, "_count") && !strings.Contains(promQL, "_sum") || q.source.isVictoriaMetrics() {
		return promQL
	}
	var native []string
	for _, found := range histogramPart.FindAllStringSubmatch(promQL, -1) {
		if q.isNative(ctx, found[1], at) {
			native = append(native, found[1])
		}
	}
	if native == nil {
		return promQL
	}
	return addNativeCounts(promQL, native)
}

// addNativeCounts prefers the classic series of an instance that has both.
func addNativeCounts(promQL string, native []string) string {
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(promQL)
	if err != nil {
		return promQL
	}
	var edits []promql.Edit
	parser.Inspect(expr, func(node parser.Node, parents []parser.Node) error {
		classic, isSelector := node.(*parser.VectorSelector)
		if !isSelector {
			return nil
		}
		histogram, function := findNativeTwin(classic, native)
		if histogram == nil {
			return nil
		}
		if whole, twin := translateToNative(classic, parents, histogram, function); whole != nil {
			at := whole.PositionRange()
			edits = append(edits, promql.Edit{Start: int(at.Start), End: int(at.End), Text: fmt.Sprintf("(%s or %s)", promQL[at.Start:at.End], twin)})
		}
		return nil
	})
	return promql.ApplyEdits(promQL, edits)
}

// findNativeTwin returns the same selector for the histogram itself, and the function that takes the part out of that; nil: there is none.
func findNativeTwin(classic *parser.VectorSelector, native []string) (twin *parser.VectorSelector, function string) {
	for i, m := range classic.LabelMatchers {
		for _, part := range []string{"_count", "_sum"} {
			name, isPart := strings.CutSuffix(m.Value, part)
			if m.Name != model.MetricNameLabel || m.Type != labels.MatchEqual || !isPart || !slices.Contains(native, name) {
				continue
			}
			twin = new(*classic)
			twin.Name, twin.LabelMatchers = strings.TrimSuffix(classic.Name, part), slices.Clone(classic.LabelMatchers)
			twin.LabelMatchers[i] = &labels.Matcher{Type: labels.MatchEqual, Name: m.Name, Value: name}
			return twin, "histogram" + part
		}
	}
	return nil, ""
}

// translateToNative returns the smallest instant vector around the selector, and the same for the histogram; nil: it has none.
func translateToNative(classic *parser.VectorSelector, parents []parser.Node, histogram *parser.VectorSelector, function string) (whole parser.Node, twin string) {
	var span *parser.MatrixSelector
	var call *parser.Call
	for _, parent := range slices.Backward(parents) {
		if matrix, isRange := parent.(*parser.MatrixSelector); isRange {
			span = &parser.MatrixSelector{VectorSelector: histogram, Range: matrix.Range}
			continue
		}
		call, _ = parent.(*parser.Call)
		break
	}
	now := fmt.Sprintf("%s(%s)", function, histogram)
	switch {
	case span == nil && call != nil && call.Func.Name == "timestamp":
		return call, fmt.Sprintf("timestamp(%s)", histogram)
	case span == nil:
		return classic, now
	case call == nil:
		return nil, ""
	}
	over := fmt.Sprintf("%s(%s)", call.Func.Name, span)
	switch call.Func.Name {
	case "count_over_time", "present_over_time", "resets", "changes":
		return call, over
	case "last_over_time":
		if span.Range >= defaultLookBack { // that of Prometheus 2.42 drops histograms
			return call, fmt.Sprintf("%s(%s) or %s", function, over, now)
		}
		return call, fmt.Sprintf("%s(%s)", function, over)
	case "rate", "irate", "increase", "delta":
		return call, fmt.Sprintf("%s(%s)", function, over)
	case "min_over_time", "max_over_time":
		return call, fmt.Sprintf("%s(%s[%s:])", call.Func.Name, now, model.Duration(span.Range))
	}
	return nil, ""
}
