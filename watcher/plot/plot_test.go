package plot

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"image/png"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/bakewatch/bakewatch/internal/control"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

func TestPlotSaysWhatHappened(t *testing.T) {
	examples := newExamples()
	for name, texts := range map[string][]string{
		"asked":     {"4.1%</tspan> 2.4.0", "0.3%</tspan> 2.3.9", ">limit 1%<", ">2.4.0 deployed<", ">answer by 02:27<", ">asked<", "02:15  2.4.0: 4.1%  2.3.9: 0.3%"},
		"auto":      {"4.1%</tspan> 9fc7102<", ">rolls back at 02:15<"},
		"recovered": {"4.1%</tspan> 2.4.0", "0.3%</tspan> 2.3.9", ">rollback<"},
		"day":       {">ends Wed 02:05<"},
		"minimum":   {">at least -2<", "  no data<"},
		"no limit":  {"3.6</tspan> per pod-hour"},
		"no data":   {">no data<"},
	} {
		for _, text := range texts {
			if !strings.Contains(string(examples[name].SVG(Large)), text) {
				t.Errorf("%s lacks %s", name, text)
			}
		}
		if size := len(examples[name].SVG(Small)); size > 1200 {
			t.Errorf("%s: the small plot has %d bytes", name, size)
		}
	}
}

func TestMinimumIsShadedBelow(t *testing.T) {
	areas := newExamples()["minimum"].areasBeyondLimit()
	if len(areas) != 1 || slices.ContainsFunc(areas[0], func(p point) bool { return p.y > -2 }) {
		t.Error(areas)
	}
}

func TestPNGIsYellowOnlyIfAPersonIsAsked(t *testing.T) {
	for name, p := range newExamples() {
		drawn, err := p.PNG()
		if err != nil {
			t.Fatal(name, err)
		}
		image, err := png.Decode(bytes.NewReader(drawn))
		if err != nil {
			t.Fatal(name, err)
		}
		if red, _, blue, _ := image.At(pngWidth/2, pngHeight/2).RGBA(); (red > 2*blue) != (name == "asked" || name == "auto") {
			t.Errorf("%s: red %d, blue %d", name, red, blue)
		}
	}
}

func TestTimesAreLocal(t *testing.T) {
	svg := string(OfWatch(newWatch(10, failing(0.01)), minute(10).In(time.FixedZone("", 345*60)))[0].SVG(Medium))
	if !strings.Contains(svg, ">ends 08:20<") || !strings.Contains(svg, ">08:00<") {
		t.Error(svg)
	}
}

func drawAnyPlot(t *rapid.T) Plot {
	number := rapid.OneOf(rapid.Float64Range(-2, 2), rapid.Float64(), rapid.SampledFrom([]float64{0, math.NaN(), math.Inf(1)}))
	limit, unit := rapid.Ptr(number, true).Draw(t, "limit"), rapid.SampledFrom([]string{"ratio", "", "bytes", "per pod-second"}).Draw(t, "unit")
	w := newWatch(rapid.Float64Range(0, 6).Draw(t, "minutes"), func(m float64) rules.Evaluation {
		e := failing(0.1)(m)
		e.RuleName, e.Unit, e.Limit, e.MeasuredValue = `"><script>`, unit, limit, new(number.Draw(t, "value"))
		return e
	})
	w.Version = rapid.SampledFrom([]string{"2.4.0", "<script>", strings.Repeat("a1", 20), "2026.12.25-MAIN.4711"}).Draw(t, "version")
	w.Question, w.Deployment = &watcher.QuestionView{}, nil
	w.Controls = control.Runs{fineControl}
	for _, at := range []*time.Time{&w.Controls[0].StartedAt, &w.Controls[0].EndedAt, &w.BakeEndsAt, &w.ClosedAt, &w.RollbackStartedAt, &w.Question.AskedAt, &w.Question.CurrentLevelDeadline} {
		*at = rapid.SampledFrom([]time.Time{{}, minute(-1), minute(1), minute(6), minute(20), minute(3000)}).Draw(t, "time")
	}
	return OfWatch(w, minute(6))[0]
}

func readLabels(t *rapid.T, svg string) (labels []label) {
	var parsed struct {
		Texts []struct {
			Class  string  `xml:"class,attr"`
			X      string  `xml:"x,attr"`
			Anchor string  `xml:"text-anchor,attr"`
			DX     float64 `xml:"dx,attr"`
			Y      float64 `xml:"y,attr"`
			Figure string  `xml:"tspan"`
			Text   string  `xml:",chardata"`
		} `xml:"text"`
	}
	if err := xml.Unmarshal([]byte(svg), &parsed); err != nil {
		t.Fatal(err)
	}
	for _, l := range parsed.Texts {
		x, _ := strconv.ParseFloat(strings.TrimSuffix(l.X, "%"), 64)
		labels = append(labels, label{l.Class, l.Figure, l.Text, point{x / 100, l.Y}, l.DX, map[string]anchor{"middle": 0.5, "end": 1}[l.Anchor]})
	}
	return labels
}

func TestAnyPlotIsEscapedAndItsLabelsStayApartAndInside(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawAnyPlot(t)
		svg := string(p.SVG(rapid.SampledFrom([]Size{Medium, Large}).Draw(t, "size")))
		for _, forbidden := range []string{"<script", "NaN", "Inf", "style="} {
			if all := svg + string(p.SVG(Small)+p.EvidenceSVG()); strings.Contains(all, forbidden) {
				t.Fatalf("%s in %s", forbidden, all)
			}
		}
		labels, width := readLabels(t, svg), rapid.Float64Range(minWidth, maxWidth).Draw(t, "width")
		for i, l := range labels {
			a := l.box()
			if a.x*width+a.left < -1 || a.x*width+a.right > width+1 || a.top < 0 {
				t.Fatalf("%+v sticks out", l)
			}
			for _, other := range labels[:i] {
				if b := other.box(); a.top+1 < b.bottom && b.top+1 < a.bottom && a.x*width+a.left < b.x*width+b.right && b.x*width+b.left < a.x*width+a.right {
					t.Fatalf("%+v touches %+v", l, other)
				}
			}
		}
	})
}

var (
	pathInSVG = regexp.MustCompile(`<path class="(?:new|old|unmeasured|span-level)" d="M([^"]+)"`)
	lineInSVG = regexp.MustCompile(`<line class="(?:limit|deployed|rollback|deadline)"(?: x1="([\d.]+)%")? x2="([\d.]+)%" y1="([\d.]+)" y2="([\d.]+)"`)
)

// readSegments returns the lines as they were written, so that a test doesn't rely on what the canvas remembers.
func readSegments(svg string) (segments [][2]point) {
	number := func(text string) float64 { n, _ := strconv.ParseFloat(text, 64); return n }
	for _, m := range lineInSVG.FindAllStringSubmatch(svg, -1) {
		segments = append(segments, [2]point{{number(m[1]) / 100, number(m[3])}, {number(m[2]) / 100, number(m[4])}})
	}
	for _, m := range pathInSVG.FindAllStringSubmatch(svg, -1) {
		for run := range strings.SplitSeq(m[1], "M") {
			for f := strings.Fields(run); len(f) >= 4; f = f[2:] {
				segments = append(segments, [2]point{{number(f[0]) / 1000, number(f[1])}, {number(f[2]) / 1000, number(f[3])}})
			}
		}
	}
	return segments
}

func TestNoLabelCoversALine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, width := drawAnyPlot(t), rapid.Float64Range(minWidth, maxWidth).Draw(t, "width")
		rounding := 1 + width/1000 // of what is written
		for _, svg := range []string{string(p.SVG(Medium)), string(p.SVG(Large)), string(cmp.Or(p.EvidenceSVG(), "<svg/>"))} {
			segments := readSegments(svg)
			for _, l := range readLabels(t, svg) {
				b := l.box()
				for _, s := range segments {
					for share := 0.0; share <= 1; share += 0.02 {
						x, y := (s[0].x+share*(s[1].x-s[0].x)-b.x)*width, s[0].y+share*(s[1].y-s[0].y)
						if x > b.left+rounding && x < b.right-rounding && y > b.top+1 && y < b.bottom-1 {
							t.Fatalf("%+v covers %v", l, s)
						}
					}
				}
			}
		}
		isNarrowerThanAPhone := len(p.format(p.curve.LastValue)) <= len("3.6 per pod-hour")
		if svg := string(p.SVG(Medium)); p.HasCurve() && isNarrowerThanAPhone && !strings.Contains(svg, `<text class="value"`) {
			t.Fatalf("the value has no label: %s", svg)
		}
	})
}
