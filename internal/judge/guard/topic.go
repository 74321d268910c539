package guard

import (
	"slices"

	"github.com/bakewatch/bakewatch/rules"
)

// topic joins guards that find the same in different ways. Its name is in the journal, as one of rules.Reasoning.Guards.
type topic struct {
	name string
	asks question
}

var (
	aboutUnfelt        = topic{"unfelt", ofHarm}
	aboutOddRequests   = topic{"odd requests", ofSender}
	aboutRestart       = topic{"occasional restart", ofHarm}
	aboutNoLoss        = topic{"no loss", ofLoss}
	aboutMargin        = topic{"within the margin", ofLoss}
	aboutWithinMax     = topic{"within the limit", ofLoss}
	aboutMild          = topic{"mild", ofHarm}
	aboutRetries       = topic{"retries", ofHarm}
	aboutBefore        = topic{"before", ofPlace}
	aboutOldInstances  = topic{"old instances", ofPlace}
	aboutControl       = topic{"control", ofPlace}
	aboutFewInstances  = topic{"few instances", ofPlace}
	aboutHosts         = topic{"hosts", ofPlace}
	aboutDependency    = topic{"dependency", ofPlace}
	aboutOtherServices = topic{"other services", ofPlace}
	aboutLoad          = topic{"load", ofPlace}
	aboutOrdinary      = topic{"ordinary", ofTime}
	aboutStart         = topic{"start", ofTime}
	aboutFading        = topic{"fading", ofTime}
	aboutBrief         = topic{"brief", ofTime}
	aboutLate          = topic{"late", ofTime}
	aboutEnded         = topic{"ended", ofTime}
	aboutNearMax       = topic{"near the limit", ofDoubt}
	aboutUndecided     = topic{"undecided", ofDoubt}
)

// isIn takes nil for an evaluation that no guard has seen.
func (t topic) isIn(why *rules.Reasoning) bool {
	return why != nil && slices.Contains(why.Guards, t.name)
}

type question uint8

const (
	ofHarm   question = iota // do users suffer?
	ofSender                 // are the failing requests those of usual users?
	ofLoss                   // is the sign about their requests at all?
	ofPlace                  // does something else suffer too, or only a part of the version?
	ofTime                   // does its course point away from the version?
	ofDoubt                  // will the cluster soon tell more?
)

// isAnsweredByPlan lets a mere limit say how bad, and not whose fault.
func (c *Case) isAnsweredByPlan(q question) bool {
	return q == ofHarm && c.IsWritten || (q == ofTime || q == ofSender) && c.HasOwnClock
}

func (q question) isAboutUsers() bool { return q == ofHarm || q == ofSender || q == ofLoss }
