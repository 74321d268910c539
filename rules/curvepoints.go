package rules

import (
	"encoding/binary"
	"encoding/json"
	"math"
)

// PackedCurvePoints are points in little memory, because each rule of each open watch has a curve. They never change.
//
// Most numbers repeat: a rule has no control, or no restarts. So a point is a byte with a bit for each number that differs
// from that of the point before, followed by those numbers.
type PackedCurvePoints struct {
	bytes       string
	lastSeconds float32
}

func (p CurvePoint) bits() [4]uint32 {
	return [...]uint32{math.Float32bits(p.Seconds), math.Float32bits(p.Value), math.Float32bits(p.ControlLevel), math.Float32bits(p.EValue)}
}

// PackCurvePoints loses nothing.
func PackCurvePoints(points []CurvePoint) (packed PackedCurvePoints) {
	bytes, before := make([]byte, 0, 17*MaxCurvePoints), [4]uint32{}
	for _, p := range points {
		head, numbers := len(bytes), p.bits()
		bytes = append(bytes, 0)
		for i, number := range numbers {
			if number != before[i] {
				bytes[head] |= 1 << i
				bytes = binary.LittleEndian.AppendUint32(bytes, number)
			}
		}
		before, packed.lastSeconds = numbers, p.Seconds
	}
	packed.bytes = string(bytes)
	return packed
}

// Unpack returns a new slice of the points.
func (p PackedCurvePoints) Unpack() []CurvePoint { return p.appendTo(nil) }

func (p PackedCurvePoints) appendTo(points []CurvePoint) []CurvePoint {
	var numbers [4]float32
	for rest := p.bytes; rest != ""; points = append(points, CurvePoint{numbers[0], numbers[1], numbers[2], numbers[3]}) {
		head := rest[0]
		rest = rest[1:]
		for i := range numbers {
			if head&(1<<i) != 0 {
				numbers[i], rest = math.Float32frombits(binary.LittleEndian.Uint32([]byte(rest[:4]))), rest[4:]
			}
		}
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
