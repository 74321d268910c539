package rules

import (
	"encoding/binary"
	"encoding/json"
	"math"
)

// PackedCurvePoints are points in little memory, because each rule of each open watch has a curve. They never change.
//
// Most numbers repeat: a rule has no control, or no restarts. So a point is a byte with a bit for each number that differs
// from that of the point before, followed by those numbers. A time a few whole seconds later takes one byte.
type PackedCurvePoints struct {
	bytes       string
	lastSeconds float32
}

// PackCurvePoints loses nothing.
func PackCurvePoints(points []CurvePoint) PackedCurvePoints {
	bytes, before := make([]byte, 0, 17*MaxCurvePoints), CurvePoint{}
	for _, p := range points {
		head := len(bytes)
		bytes = append(bytes, 0)
		writeIfChanged := func(bit byte, number, numberBefore float32) {
			if bits := math.Float32bits(number); bits != math.Float32bits(numberBefore) {
				bytes[head] |= bit
				bytes = binary.LittleEndian.AppendUint32(bytes, bits)
			}
		}
		if gap := p.Seconds - before.Seconds; gap >= 1 && gap <= math.MaxUint8 && math.Float32bits(before.Seconds+float32(uint8(gap))) == math.Float32bits(p.Seconds) {
			bytes[head] |= 16
			bytes = append(bytes, uint8(gap))
		} else {
			writeIfChanged(1, p.Seconds, before.Seconds)
		}
		writeIfChanged(2, p.Value, before.Value)
		writeIfChanged(4, p.ControlLevel, before.ControlLevel)
		writeIfChanged(8, p.EValue, before.EValue)
		before = p
	}
	return PackedCurvePoints{bytes: string(bytes), lastSeconds: before.Seconds}
}

// Unpack returns a new slice of the points.
func (p PackedCurvePoints) Unpack() []CurvePoint { return p.appendTo(nil) }

func (p PackedCurvePoints) appendTo(points []CurvePoint) []CurvePoint {
	var point CurvePoint
	for rest := p.bytes; rest != ""; {
		head := rest[0]
		rest = rest[1:]
		if head&16 != 0 {
			point.Seconds, rest = point.Seconds+float32(rest[0]), rest[1:]
		}
		readIfChanged := func(bit byte, number float32) float32 {
			if head&bit != 0 {
				number, rest = math.Float32frombits(binary.LittleEndian.Uint32([]byte(rest[:4]))), rest[4:]
			}
			return number
		}
		point = CurvePoint{readIfChanged(1, point.Seconds), readIfChanged(2, point.Value), readIfChanged(4, point.ControlLevel), readIfChanged(8, point.EValue)}
		points = append(points, point)
	}
	return points
}

// MarshalJSON writes an array of the points.
func (p PackedCurvePoints) MarshalJSON() ([]byte, error) { return json.Marshal(p.Unpack()) }

// UnmarshalJSON reads what MarshalJSON writes.
func (p *PackedCurvePoints) UnmarshalJSON(text []byte) error {
	var points []CurvePoint
	err := json.Unmarshal(text, &points)
	*p = PackCurvePoints(points)
	return err
}
