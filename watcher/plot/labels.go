package plot

import (
	"html"
	"math"
	"slices"
	"strings"
	"unicode"
)

// Sizes in pixels. The fonts are those of plot.css.
const (
	minWidth, maxWidth   = 328, 2560
	textSize, figureSize = 14, 20
	extraRowHeight       = 26
)

// anchor is the share of a label that lies left of its x.
type anchor float64

const anchorStart, anchorMiddle, anchorEnd anchor = 0, 0.5, 1

var anchorNames = map[anchor]string{anchorStart: "start", anchorMiddle: "middle", anchorEnd: "end"}

// label is a text, which may begin with a bold figure. Its y is the baseline.
type label struct {
	class, figure, text string
	point
	dx     float64
	anchor anchor
}

// estimateWidth errs on the wide side, because the server can't measure text.
func estimateWidth(text string, size float64) (width float64) {
	for _, r := range text {
		switch {
		case strings.ContainsRune(" .,:ijl", r):
			width += 0.3
		case r > unicode.MaxASCII, strings.ContainsRune("%@mwMW", r):
			width++
		case unicode.IsLower(r):
			width += 0.57
		case unicode.IsDigit(r):
			width += 0.64
		default:
			width += 0.76
		}
	}
	return width * size
}

// box is the room that a label takes: pixels left and right of x, and from the top.
type box struct{ x, left, right, top, bottom float64 }

func (l label) box() box {
	size := float64(textSize)
	if l.class == "value" && l.figure != "" {
		size = figureSize
	}
	width := estimateWidth(l.figure, size) + estimateWidth(l.text, textSize)
	left := l.dx - width*float64(l.anchor)
	return box{l.x, left, left + width, l.y - 0.85*size, l.y + 0.3*size}
}

// isAlwaysLeftOf checks two widths. What holds at both holds in between.
func (b box) isAlwaysLeftOf(other box) bool {
	const space = 4
	return min((other.x-b.x)*minWidth, (other.x-b.x)*maxWidth) >= b.right-other.left+space
}

func (b box) touches(other box) bool {
	return b.top < other.bottom && other.top < b.bottom && !b.isAlwaysLeftOf(other) && !other.isAlwaysLeftOf(b)
}

func (b box) isCrossedBy(run []point) bool {
	left, right := b.x+min(b.left/minWidth, b.left/maxWidth), b.x+max(b.right/minWidth, b.right/maxWidth)
	for i := range len(run) - 1 {
		if part := (line{run[i : i+2]}); run[i].x <= right && run[i+1].x >= left {
			if from, to := part.yAt(left), part.yAt(right); min(from, to) < b.bottom && max(from, to) > b.top-2 {
				return true
			}
		}
	}
	return false
}

// movedInside moves a label to the edge that it would stick out of.
func (l label) movedInside() label {
	if b := l.box(); b.x*minWidth+b.left < 0 {
		l.x, l.dx, l.anchor = 0, 0, anchorStart
	} else if b.x*minWidth+b.right > minWidth {
		l.x, l.dx, l.anchor = 1, 0, anchorEnd
	}
	return l
}

func (c *canvas) hasRoomFor(b box) bool {
	isInside := b.x*minWidth+b.left >= 0 && b.x*minWidth+b.right <= minWidth
	return isInside && !slices.ContainsFunc(c.takenBoxes, b.touches) && !slices.ContainsFunc(c.lines, b.isCrossedBy)
}

// placeFirstThatFits writes the first of the labels that there is room for at every width, if any.
func (c *canvas) placeFirstThatFits(labels ...label) {
	for _, l := range labels {
		if c.hasRoomFor(l.box()) {
			c.takenBoxes = append(c.takenBoxes, l.box())
			c.writeLabel(l)
			return
		}
	}
}

// These are as bad as so many pixels of distance up or down.
const (
	costOfOtherSide = 30
	costOfFaintLine = 15
	// costOfSliding is that of the whole width. A label that has left its point must be the last choice.
	costOfSliding = 200
)

// slideSteps divide the width. At the narrowest, one is as wide as two letters.
const slideSteps = 20

// place is a label that may still move up or down.
type place struct {
	label
	cost float64
}

// placeNear writes a label as near to its place as there is room between top and bottom, or else into a new row below the plot.
func (c *canvas) placeNear(wanted label, top, bottom float64) {
	placed := len(c.takenBoxes)
	c.placeAtLowestCost(append(wanted.listPlacesAround(), wanted.listSlidPlaces(2*costOfOtherSide, costOfSliding)...), top, bottom)
	if len(c.takenBoxes) > placed {
		return
	}
	const belowBaseline = 7
	wanted.y = c.height + c.extraHeight + extraRowHeight - belowBaseline
	c.placeFirstThatFits(wanted, wanted.movedInside())
	if len(c.takenBoxes) > placed {
		c.extraHeight += extraRowHeight
	}
}

// placeAlong is placeNear for the label of a level, which may stand anywhere along it.
func (c *canvas) placeAlong(wanted label, top, bottom float64) {
	c.placeAtLowestCost(append([]place{{wanted, 0}}, wanted.listSlidPlaces(1, textSize)...), top, bottom)
}

func (l label) listPlacesAround() []place {
	left, right := l, l
	left.anchor, left.dx, right.anchor, right.dx = anchorEnd, -6, anchorStart, 6
	return []place{{l, 0}, {left, costOfOtherSide}, {right, costOfOtherSide}}
}

func (l label) listSlidPlaces(baseCost, costOfWidth float64) (places []place) {
	for step := range slideSteps + 1 {
		for _, side := range []anchor{anchorStart, anchorEnd} {
			slid := l
			slid.x, slid.dx, slid.anchor = float64(step)/slideSteps, 0, side
			places = append(places, place{slid, baseCost + costOfWidth*math.Abs(slid.x-l.x)})
		}
	}
	return places
}

func (c *canvas) placeAtLowestCost(places []place, top, bottom float64) {
	var best []label
	lowestCost := math.Inf(1)
	for _, p := range places {
		for step := range int(c.height) {
			shift := float64(step - step%2*(2*step+1)) // 0, -2, 2, -4, …
			cost := p.cost + math.Abs(shift)
			if cost >= lowestCost {
				break
			}
			l := p.label
			l.y += shift
			b := l.box()
			if b.top < top || b.bottom > bottom || !c.hasRoomFor(b) {
				continue
			}
			if slices.ContainsFunc(c.faintLines, b.isCrossedBy) {
				cost += costOfFaintLine
			}
			if cost < lowestCost {
				best, lowestCost = []label{l}, cost
			}
		}
	}
	c.placeFirstThatFits(best...)
}

func (c *canvas) writeLabel(l label) {
	c.printf(`<text class="%s" x="%s" dx="%g" y="%s" text-anchor="%s">`, l.class, percent(l.x), l.dx, pixels(l.y), anchorNames[l.anchor])
	if l.figure != "" {
		c.printf(`<tspan class="figure">%s</tspan>`, html.EscapeString(l.figure))
	}
	c.printf("%s</text>", html.EscapeString(l.text))
}
