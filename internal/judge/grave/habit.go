package grave

import (
	"github.com/bakewatch/bakewatch/internal/judge/course"
	"github.com/bakewatch/bakewatch/internal/judge/picture"
)

// habit is the failures that a service has with good versions.
type habit struct {
	course.UsualStart
	knownRoutes       map[string]bool // have had good answers
	wasBadVersionLive bool
}

func (h *habit) learn(past *picture.Past) {
	h.UsualStart, h.wasBadVersionLive = course.LearnStart(course.EarlierStarts{Past: past}), past.WasBadVersionLive
	isOutageKnown := !past.Outage.HasEnded && past.Outage.Length() >= knownOutage
	h.wasBadVersionLive = h.wasBadVersionLive || isOutageKnown
	h.knownRoutes = map[string]bool{}
	for _, step := range past.Splits {
		for name, part := range step.Whole.Split(picture.Errors, picture.ByRoute).Parts {
			if name != "" && part.Answers.All > part.Answers.Failed && len(h.knownRoutes) < picture.MaxParts {
				h.knownRoutes[name] = true
			}
		}
	}
}

func (h *habit) countStrays(t *picture.Traffic) (failed float64) {
	if len(h.knownRoutes) == 0 {
		return 0
	}
	for name, part := range t.Split(picture.Errors, picture.ByRoute).Parts {
		if !h.knownRoutes[name] {
			failed += part.Answers.Failed
		}
	}
	return failed
}
