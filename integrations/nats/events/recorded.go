package events

import "errors"

// ReadRecorded is like Read for a payload from a file: it accepts any time. If the message has
// neither a source nor a subject, it tries all sources and returns the best result.
func (r Reader) ReadRecorded(in Message) (Event, error) {
	best, bestErr := r.readWithoutTimeCheck(in)
	if in.SourceName != "" || in.Subject != "" {
		return best, best.addOriginToError(bestErr)
	}
	detected := best.ReadingName
	for _, source := range r.Catalog.Sources {
		in.SourceName = source.Name
		if e, err := r.readWithoutTimeCheck(in); rateFit(e, err, detected) > rateFit(best, bestErr, detected) {
			best, bestErr = e, err
		}
	}
	return best, best.addOriginToError(bestErr)
}

// rateFit is greater the likelier it is that the payload was meant for the event's source.
func rateFit(e Event, err error, detectedReading string) int {
	invalid, isInvalid := errors.AsType[*InvalidEventError](err)
	switch {
	case e.Source != nil && err == nil:
		return 5
	case e.Source != nil && e.Source.Use != "" && e.Source.Use == detectedReading:
		return 4
	case e.Source == nil && (!isInvalid || detectedReading != nativeReading.Name || e.Deployment.Version != ""):
		return 3
	case e.Source == nil:
		return 1
	case e.Source.Use == "" && (!isInvalid || invalid.Field != "when"):
		return 2
	}
	return 0
}
