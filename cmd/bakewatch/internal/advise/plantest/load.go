package plantest

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// loadBlock is a load command with the series below it.
type loadBlock struct {
	line           int
	step, lookback time.Duration
	series         []describedSeries
	hasLines       bool
	names          map[string]bool
}

type describedSeries struct {
	labels labels.Labels
	text   string // its values would take more memory than the stored samples
}

func (s describedSeries) values() []parser.SequenceValue {
	_, values, _ := parser.NewParser(parser.Options{}).ParseSeriesDesc(s.text) // parseSeries has checked it
	return values
}

const seriesExample = `http_requests_total{job="shop", code="200"} 0+150x120`

func parseLoadCommand(p *scriptParser, args []string) (run stepFunc, err error) {
	block := &loadBlock{names: map[string]bool{}, line: p.line}
	p.currentLoad = block // even after a mistake, so that its series aren't taken for commands
	switch {
	case len(args) == 3 && args[1] == "from" && strings.HasPrefix(args[2], "-"):
		if block.lookback, err = parseDuration(args[2][1:]); err != nil {
			return nil, err
		}
	case len(args) == 3 && args[1] == "as" && args[2] == "control":
		block.step, err = parseDuration(args[0])
		return func(r *testRun) error {
			r.controlLoad = *block
			return nil
		}, err
	case len(args) != 1:
		return nil, errWrongArguments
	}
	block.step, err = parseDuration(args[0])
	return func(r *testRun) error {
		if block.lookback > 0 {
			r.past.Clear()
		}
		for _, s := range block.series {
			r.samples.replaceFrom(r.simulation.Now().Add(-block.lookback), block.step, s)
		}
		return nil
	}, err
}

func (p *scriptParser) endLoadBlock() {
	if p.currentLoad != nil && !p.currentLoad.hasLines {
		p.addError(p.currentLoad.line, errors.New("load: there are no series; indent them below it, like: "+seriesExample))
	}
	p.currentLoad = nil
}

// maxSamplesPerScript is checked before parsing, because Prometheus' parser expands every repetition in memory.
const maxSamplesPerScript = 5_000_000

const maxSeriesPerScript = 20_000

var repetitionPattern = regexp.MustCompile(`x(\d+)`)

func (p *scriptParser) parseSeries(text string) error {
	block := p.currentLoad
	block.hasLines = true
	count := p.script.sampleCount + countRepetitions(text)
	if count > maxSamplesPerScript {
		return errors.New("the file has more than 5 million samples; lower the numbers after x, or split the file")
	}
	if p.script.seriesCount++; p.script.seriesCount > maxSeriesPerScript {
		return errors.New("the file has more than 20,000 series; split it")
	}
	p.script.sampleCount = count
	name, values, err := parser.NewParser(parser.Options{}).ParseSeriesDesc(text)
	if mistakes, ok := errors.AsType[parser.ParseErrors](err); ok {
		err = mistakes[0].Err // without a position, which would be relative to the series
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w; write a series like: %s", err, seriesExample)
	case len(values) == 0 || !name.Has("__name__"):
		return errors.New("a series needs a name and values; write it like: " + seriesExample)
	case block.names[name.WithoutEmpty().String()]:
		return errors.New("this load has the series twice; put all its values in one line")
	}
	if label, isDouble := name.HasDuplicateLabelNames(); isDouble {
		return fmt.Errorf("the series has the label %s twice; remove one", label)
	}
	block.names[name.WithoutEmpty().String()] = true
	block.series = append(block.series, describedSeries{labels: name.WithoutEmpty(), text: text})
	return nil
}

// metricPattern matches the name and labels of a series, in which x5 is no repetition.
var metricPattern = regexp.MustCompile(`^[\w:]*(?:\{(?:` + quotedTextPattern + `|[^"}])*\})?`)

func countRepetitions(series string) (count int) {
	for _, match := range repetitionPattern.FindAllStringSubmatch(metricPattern.ReplaceAllString(series, ""), -1) {
		n, _ := strconv.Atoi(match[1]) // the largest int if it is too large
		count += min(n, maxSamplesPerScript+1)
	}
	return count
}
