package notify

import (
	"context"
	"errors"
	"time"

	"github.com/bakewatch/bakewatch/actions"
	"github.com/bakewatch/bakewatch/internal/outage"
)

// trackOutage takes the result of sending to a channel. It ends the channel's outage, or returns the error blamed on it.
func (s *Sender) trackOutage(channel string, err error) error {
	if err == nil {
		s.findOutageTracker(channel).End(time.Now())
	}
	return s.blameChannel(channel, err)
}

// blameChannel leaves out permanent errors, such as a wrong token, because waiting doesn't mend them.
func (s *Sender) blameChannel(channel string, err error) error {
	if actions.ClassifyError(err) == actions.ErrorClassPermanent || errors.Is(err, context.Canceled) {
		return err
	}
	return s.findOutageTracker(channel).Blame(err)
}

// findOutageTracker creates it at the first call. It outlasts reloads.
func (s *Sender) findOutageTracker(channel string) *outage.Tracker {
	s.outagesMu.Lock()
	defer s.outagesMu.Unlock()
	if s.outages == nil {
		s.outages = map[string]*outage.Tracker{}
	}
	if s.outages[channel] == nil {
		s.outages[channel] = outage.NewTracker(s.Log.With("channel", channel), "a channel")
	}
	return s.outages[channel]
}
