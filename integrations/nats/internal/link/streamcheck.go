package link

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
)

type streamProblems struct {
	fatalErrs      []error  // prevent the start
	warnings       []string // are logged
	lackedSubjects []string
}

func (f *streamProblems) addError(format string, args ...any) {
	f.fatalErrs = append(f.fatalErrs, fmt.Errorf(format, args...))
}

func (f *streamProblems) addWarning(format string, args ...any) {
	f.warnings = append(f.warnings, fmt.Sprintf(format, args...))
}

func checkStream(want requiredStream, have *jetstream.StreamInfo, inputs []input, external bool) streamProblems {
	var f streamProblems
	if want.isOperatorOwned {
		f.checkInputs(want, inputs)
	} else {
		f.checkSubjects(want, have.Config)
	}
	switch want.Name {
	case wire.JournalStream:
		f.checkJournalStream(want, have.Config)
	case wire.FactStream:
		f.checkFactStoreStream(want, have.Config)
	default:
		f.checkEventStream(want, have.Config)
	}
	if external {
		f.checkDurability(want, have)
	}
	return f
}

func (f *streamProblems) checkSubjects(want requiredStream, have jetstream.StreamConfig) {
	for _, subject := range want.Subjects {
		if !CoversSubject(have.Subjects, subject) {
			f.addError("stream %s lacks subject %s; add it to the stream", want.Name, subject)
		}
	}
}

// checkInputs is content with some of the subjects, because the others may belong to another stream.
func (f *streamProblems) checkInputs(want requiredStream, inputs []input) {
	if len(selectSubjects(inputs, want.Subjects...)) == 0 {
		f.addError("stream %s neither has nor sources a subject of events (%s); add one, or name its own as subject in [events.NAME]",
			want.Name, strings.Join(want.Subjects, ", "))
		return
	}
	for _, subject := range want.Subjects {
		switch have := selectSubjects(inputs, subject); {
		case len(have) == 0:
			f.lackedSubjects = append(f.lackedSubjects, subject)
			f.addWarning("events on %s aren't read, because the stream neither has nor sources that subject", subject)
		case !CoversSubject(have, subject):
			f.addWarning("of the events on %s, the stream has only %s", subject, strings.Join(have, ", "))
		}
	}
}

func (f *streamProblems) checkJournalStream(want requiredStream, have jetstream.StreamConfig) {
	if have.Storage != jetstream.FileStorage {
		f.addError("stream %s is stored in memory; create it with storage file", want.Name)
	}
	if have.Retention != jetstream.LimitsPolicy {
		f.addError("stream %s has retention %s, which deletes entries after they are read; create it with retention limits", want.Name, have.Retention)
	}
	if have.AllowDirect {
		f.addError("stream %s allows direct gets, which can return old data from a replica; set allow_direct to false", want.Name)
	}
	if have.MaxMsgsPerSubject > 0 {
		f.addError("stream %s keeps only %d messages per subject; set max_msgs_per_subject to -1", want.Name, have.MaxMsgsPerSubject)
	}
	if have.Discard == jetstream.DiscardOld && (have.MaxMsgs > 0 || have.MaxBytes > 0) {
		f.addWarning("the journal deletes old entries when it is full (max_msgs %d, max_bytes %d); set discard to new", have.MaxMsgs, have.MaxBytes)
	}
	if have.MaxAge > 0 && have.MaxAge < want.MaxAge {
		f.addWarning("the journal keeps entries for only %.0f days, but reports cover %.0f days; increase max_age", have.MaxAge.Hours()/24, want.MaxAge.Hours()/24)
	}
	if !have.DenyDelete || !have.DenyPurge {
		f.addWarning("journal entries can be deleted; set deny_delete and deny_purge")
	}
}

func (f *streamProblems) checkFactStoreStream(want requiredStream, have jetstream.StreamConfig) {
	if !have.AllowMsgTTL {
		f.addError("stream %s doesn't allow message TTLs, which a standby needs to replace a crashed daemon; "+
			"set allow_msg_ttl (NATS 2.11 or later)", want.Name)
	}
	if have.AllowDirect {
		f.addError("stream %s allows direct gets, which can return old data from a replica; set allow_direct to false", want.Name)
	}
	if have.MaxMsgsPerSubject != want.MaxMsgsPerSubject {
		f.addError("stream %s keeps %d messages per subject; set max_msgs_per_subject to %d",
			want.Name, have.MaxMsgsPerSubject, want.MaxMsgsPerSubject)
	}
	if have.MaxAge > 0 {
		f.addWarning("state is deleted after %s, including the switch that disarms rollbacks; remove max_age", have.MaxAge)
	}
}

func (f *streamProblems) checkEventStream(want requiredStream, have jetstream.StreamConfig) {
	if have.Retention == jetstream.WorkQueuePolicy {
		f.addError("stream %s is a work queue, which allows only one consumer; "+
			"create a stream with retention limits that sources from it, and use that one", want.Name)
	}
	if have.MaxAge > 0 && have.MaxAge < want.MaxAge && want.Name != wire.DeadLetterStream {
		f.addWarning("events are kept for only %s; a daemon that is down for longer misses some", have.MaxAge)
	}
	if idle := have.ConsumerLimits.InactiveThreshold; idle > 0 && want.Name != wire.DeadLetterStream {
		f.addWarning("idle consumers are deleted after %s; a daemon that is down for longer reads only the events of the last hour", idle)
	}
}

// checkDurability warns if the server can lose acknowledged writes. An external server doesn't
// tell when it syncs to disk, so a single replica always gets a warning.
func (f *streamProblems) checkDurability(want requiredStream, have *jetstream.StreamInfo) {
	if have.Config.PersistMode == jetstream.AsyncPersistMode {
		f.addWarning("acknowledged writes can get lost, because persist_mode is async")
	}
	if want.Name == wire.JournalStream && have.Config.Replicas < 2 {
		f.addWarning("the journal has only one replica; set sync_interval: always on the server, " +
			"or a power failure can lose entries")
	}
}

// CoversSubject reports whether one of the filters matches the subject.
func CoversSubject(filters []string, subject string) bool {
	return slices.ContainsFunc(filters, func(filter string) bool { return server.SubjectMatchesFilter(subject, filter) })
}

// equalUpdatableSettings compares the settings that updateStream may change.
func equalUpdatableSettings(a, b jetstream.StreamConfig) bool {
	return slices.Equal(a.Subjects, b.Subjects) && a.MaxAge == b.MaxAge && a.MaxBytes == b.MaxBytes && a.Discard == b.Discard &&
		a.MaxMsgsPerSubject == b.MaxMsgsPerSubject && a.AllowMsgTTL == b.AllowMsgTTL &&
		a.DenyDelete == b.DenyDelete && a.DenyPurge == b.DenyPurge && a.AllowDirect == b.AllowDirect
}
