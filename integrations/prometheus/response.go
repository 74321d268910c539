package prometheus

import (
	"bytes"
	"math"
	"strconv"
	"sync"

	jsoniter "github.com/json-iterator/go"
	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/promql"
)

// queryResponse is the response to an instant or range query.
type queryResponse struct {
	grid      timeGrid
	isInstant bool
	wasSlow   bool
	series    []promql.WideSeries
	warnings  v1.Warnings
	problem   *rules.QueryError // the response is valid, but not what the query should return

	status, resultType string
	apiError           v1.Error
	scalarTime         float64
	hasHistogram       bool
	body               bytes.Buffer
	labelBuffer        []labels.Label // the series have parts of these two
	pointBuffer        []promql.WidePoint
}

// The pools save a third of all that a tick allocates. With only one, ticks would keep the large buffers of ranges for ever.
var instantResponsePool, rangeResponsePool sync.Pool

func responsePoolFor(grid timeGrid) *sync.Pool {
	if grid.count == 1 {
		return &instantResponsePool
	}
	return &rangeResponsePool
}

func takeResponse(grid timeGrid, isInstant bool) *queryResponse {
	r, isReused := responsePoolFor(grid).Get().(*queryResponse)
	if !isReused {
		return &queryResponse{grid: grid, isInstant: isInstant}
	}
	*r = queryResponse{grid: grid, isInstant: isInstant, body: r.body, series: r.series[:0], labelBuffer: r.labelBuffer[:0], pointBuffer: r.pointBuffer[:0]}
	return r
}

func (r *queryResponse) release() { responsePoolFor(r.grid).Put(r) }

// copyTo sets the result of each instant. A series has one map of labels for all of them.
func (r *queryResponse) copyTo(results []rules.QueryResult) {
	counts, samples := make([]int, len(results)), make([]rules.Sample, len(r.pointBuffer))
	for _, point := range r.pointBuffer {
		counts[point.Instant]++
	}
	clear(results)
	for i, count := range counts {
		if count > 0 {
			results[i].Samples, samples = samples[:0:count], samples[count:]
		}
	}
	for _, series := range r.series {
		labelMap := toLabelMap(series.Labels)
		for _, point := range series.Points {
			result := &results[point.Instant]
			result.Samples = append(result.Samples, rules.Sample{Labels: labelMap, Value: point.Value})
		}
	}
}

func toLabelMap(all []labels.Label) map[string]string {
	if len(all) == 0 {
		return nil
	}
	labelMap := make(map[string]string, len(all))
	for _, l := range all {
		labelMap[l.Name] = l.Value
	}
	return labelMap
}

// decode returns an error if the body is no successful response of the API.
func (r *queryResponse) decode() error {
	in := jsoniter.ParseBytes(jsoniter.ConfigDefault, r.body.Bytes())
	in.ReadObjectCB(r.decodeField)
	if r.status == "error" {
		return new(r.apiError)
	}
	if in.Error != nil || r.status != "success" {
		return &v1.Error{Type: v1.ErrBadResponse, Msg: "it has no list of series"} // the parser's error quotes the body
	}
	isExpected := r.resultType == model.ValMatrix.String()
	if r.isInstant {
		isExpected = r.resultType == model.ValVector.String() || r.resultType == model.ValScalar.String()
	}
	if !isExpected {
		r.problem = newWrongResultTypeError(r.resultType)
	}
	return nil
}

func (r *queryResponse) decodeField(in *jsoniter.Iterator, field string) bool {
	switch field {
	case "status":
		r.status = in.ReadString()
	case "errorType":
		r.apiError.Type = v1.ErrorType(in.ReadString())
	case "error":
		r.apiError.Msg = in.ReadString()
	case "warnings":
		in.ReadVal(&r.warnings)
	case "data":
		in.ReadObjectCB(r.decodeField)
	case "resultType":
		r.resultType = in.ReadString()
	case "result":
		in.ReadArrayCB(r.decodeSeries)
	default:
		in.Skip()
	}
	return in.Error == nil
}

func (r *queryResponse) decodeSeries(in *jsoniter.Iterator) bool {
	if in.WhatIsNext() != jsoniter.ObjectValue {
		r.decodePartOfScalar(in)
		return in.Error == nil
	}
	firstLabel, firstPoint := len(r.labelBuffer), len(r.pointBuffer)
	in.ReadObjectCB(r.decodeSeriesField)
	r.series = append(r.series, promql.WideSeries{Labels: r.labelBuffer[firstLabel:], Points: r.pointBuffer[firstPoint:]})
	if r.hasHistogram && r.problem == nil {
		r.problem = newUnexpectedHistogramError(r.labelBuffer[firstLabel:])
	}
	return in.Error == nil
}

// decodePartOfScalar reads its time or its value, which stand in the place of series.
func (r *queryResponse) decodePartOfScalar(in *jsoniter.Iterator) {
	if in.WhatIsNext() == jsoniter.NumberValue {
		r.scalarTime = in.ReadFloat64()
		return
	}
	value, err := strconv.ParseFloat(in.ReadString(), 64)
	if err != nil {
		r.problem = newWrongResultTypeError(model.ValString.String())
		return
	}
	firstPoint := len(r.pointBuffer)
	r.addPoint(r.scalarTime, value)
	r.series = append(r.series, promql.WideSeries{Points: r.pointBuffer[firstPoint:]})
}

func (r *queryResponse) decodeSeriesField(in *jsoniter.Iterator, field string) bool {
	switch field {
	case "metric":
		in.ReadObjectCB(r.decodeLabel)
	case "value":
		r.decodePoint(in)
	case "values":
		in.ReadArrayCB(r.decodePoint)
	case "histogram", "histograms":
		r.hasHistogram = true
		in.Skip()
	default:
		in.Skip()
	}
	return in.Error == nil
}

func (r *queryResponse) decodeLabel(in *jsoniter.Iterator, name string) bool {
	r.labelBuffer = append(r.labelBuffer, labels.Label{Name: name, Value: in.ReadString()})
	return in.Error == nil
}

// decodePoint reads [1700000000.5, "7"].
func (r *queryResponse) decodePoint(in *jsoniter.Iterator) bool {
	hasTime := in.ReadArray()
	seconds := in.ReadFloat64()
	hasValue := in.ReadArray()
	value, err := strconv.ParseFloat(string(in.ReadStringAsSlice()), 64)
	if hasMore := in.ReadArray(); !hasTime || !hasValue || hasMore || err != nil {
		in.ReportError("decodePoint", "not a time and a value")
		return false
	}
	r.addPoint(seconds, value)
	return in.Error == nil
}

func (r *queryResponse) addPoint(seconds, value float64) {
	at := model.Time(math.Round(seconds * 1000))
	switch instant, isOnGrid := r.grid.indexOf(at); {
	case isOnGrid:
		r.pointBuffer = append(r.pointBuffer, promql.WidePoint{Instant: instant, Value: value})
	case r.problem != nil:
	case r.isInstant:
		r.problem = newWrongTimestampError(at, r.grid.start)
	default:
		r.problem = rules.NewQueryError(rules.QueryResultWrongType, "%w: it returned %s", errTimestampsRounded, formatTimeForError(at.Time()))
	}
}
