package prometheus

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync"

	jsoniter "github.com/json-iterator/go"
	v1 "github.com/prometheus/client_golang/api/prometheus/v1"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/bakewatch/bakewatch/rules/promql"
)

// wideResponse is the response to a wide query.
type wideResponse struct {
	grid     timeGrid
	series   []promql.WideSeries
	warnings v1.Warnings
	problem  error // the response is valid, but not what the query should return

	status, resultType string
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

func takeWideResponse(grid timeGrid) *wideResponse {
	r, isReused := responsePoolFor(grid).Get().(*wideResponse)
	if !isReused {
		return &wideResponse{grid: grid}
	}
	*r = wideResponse{grid: grid, body: r.body, series: r.series[:0], labelBuffer: r.labelBuffer[:0], pointBuffer: r.pointBuffer[:0]}
	return r
}

// decode returns an error if the body is no successful response of the API.
func (r *wideResponse) decode(isInstant bool) error {
	in := jsoniter.ParseBytes(jsoniter.ConfigDefault, r.body.Bytes())
	in.ReadObjectCB(r.decodeField)
	if in.Error != nil || r.status != "success" {
		return &v1.Error{Type: v1.ErrBadResponse, Msg: "it has no list of series"} // the parser's error quotes the body
	}
	want := model.ValMatrix
	if isInstant {
		want = model.ValVector
	}
	if r.resultType != want.String() {
		r.problem = fmt.Errorf("the query returned %q instead of a %s", r.resultType, want)
	}
	return nil
}

func (r *wideResponse) decodeField(in *jsoniter.Iterator, field string) bool {
	switch field {
	case "status":
		r.status = in.ReadString()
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

func (r *wideResponse) decodeSeries(in *jsoniter.Iterator) bool {
	if in.WhatIsNext() != jsoniter.ObjectValue {
		r.problem = errors.New("the query returned no series")
		in.Skip()
		return in.Error == nil
	}
	firstLabel, firstPoint := len(r.labelBuffer), len(r.pointBuffer)
	in.ReadObjectCB(r.decodeSeriesField)
	r.series = append(r.series, promql.WideSeries{Labels: r.labelBuffer[firstLabel:], Points: r.pointBuffer[firstPoint:]})
	return in.Error == nil
}

func (r *wideResponse) decodeSeriesField(in *jsoniter.Iterator, field string) bool {
	switch field {
	case "metric":
		in.ReadObjectCB(r.decodeLabel)
	case "value":
		r.decodePoint(in)
	case "values":
		in.ReadArrayCB(r.decodePoint)
	case "histogram", "histograms":
		r.problem = errors.New("the query returned a native histogram, not a number")
		in.Skip()
	default:
		in.Skip()
	}
	return in.Error == nil
}

func (r *wideResponse) decodeLabel(in *jsoniter.Iterator, name string) bool {
	r.labelBuffer = append(r.labelBuffer, labels.Label{Name: name, Value: in.ReadString()})
	return in.Error == nil
}

// decodePoint reads [1700000000.5, "7"].
func (r *wideResponse) decodePoint(in *jsoniter.Iterator) bool {
	hasTime := in.ReadArray()
	at := model.Time(math.Round(in.ReadFloat64() * 1000))
	hasValue := in.ReadArray()
	value, err := strconv.ParseFloat(string(in.ReadStringAsSlice()), 64)
	if hasMore := in.ReadArray(); !hasTime || !hasValue || hasMore || err != nil {
		in.ReportError("decodePoint", "not a time and a value")
		return false
	}
	if instant, ok := r.grid.indexOf(at); ok {
		r.pointBuffer = append(r.pointBuffer, promql.WidePoint{Instant: instant, Value: value})
	} else if r.problem == nil {
		r.problem = fmt.Errorf("%w: it returned %s", errTimestampsRounded, formatTimeForError(at.Time()))
	}
	return in.Error == nil
}
