package plot

import (
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/bakewatch/bakewatch/internal/testkit/testsize"
	"github.com/bakewatch/bakewatch/rules"
)

func TestPastIsEscapedAndShadedOnlyWhereARollbackWouldHaveHelped(t *testing.T) {
	number := rapid.OneOf(rapid.Float32Range(0, 1), rapid.SampledFrom([]float32{0, float32(math.NaN()), rules.CurveInfinity}))
	rapid.Check(t, func(t *rapid.T) {
		var points []rules.CurvePoint
		for i, value := range rapid.SliceOfN(number, 1, 50).Draw(t, "values") {
			points = append(points, rules.CurvePoint{Seconds: float32(60 * i), Value: value, ControlLevel: float32(math.NaN())})
		}
		acted, ended := rapid.Float64Range(0, 40).Draw(t, "acted"), rapid.Float64Range(0, 40).Draw(t, "ended")
		p := Past{
			Title: `"><script>`, Period: rules.TimeRange{From: minute(-10), To: minute(50)}, DeployedAt: minute(0),
			Curve:   rules.Curve{From: minute(-10), Points: rules.PackCurvePoints(points), UsualLevel: rapid.Ptr(rapid.Float64Range(0, 1), true).Draw(t, "usual")},
			ActedAt: minute(acted), EndedAt: minute(ended), EndText: "<script>", Shaded: rules.TimeRange{From: minute(acted), To: minute(ended)},
		}
		if !p.HasCurve() {
			return
		}
		svg, plot := string(p.SVG()), p.toPlot()
		if strings.Contains(svg, "<script") || strings.Contains(svg, "NaN") || len(readLabels(t, svg)) == 0 {
			t.Fatal(svg)
		}
		for _, area := range p.shadedAreas(plot, 0) {
			for _, at := range area {
				if at.x < plot.axis.x(p.Shaded.From) || at.x > plot.axis.x(p.Shaded.To) {
					t.Fatal(area)
				}
			}
		}
	})
}
