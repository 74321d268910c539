package events

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/rules/eventsource"
)

// Reader reads the events of all sources. Its zero value reads native events only.
type Reader struct {
	Catalog eventsource.Catalog
	// ResolveAliases replaces what a tool calls the service and environment. It may be nil.
	ResolveAliases func(rules.Deployment) rules.Deployment

	isStrict bool // refuses what it would repair
}

// Event is a message that was read.
type Event struct {
	Deployment  rules.Deployment
	Source      *eventsource.Source // nil if it arrived at no [events.NAME]
	ReadingName string              // empty if only the source's own expressions read it
	// OriginsByField has the rule that gave each field, except those that a native event states.
	OriginsByField map[string]string

	droppedDay time.Time // of a time that couldn't be read, such as one without a zone
}

// Read reads one message, resolves aliases, and checks that the source may announce the deployment.
// Its error is an *InvalidEventError or a *NothingToWatchError. The event then says how far it got.
func (r Reader) Read(in Message, now time.Time) (Event, error) {
	e, err := r.readWithoutTimeCheck(in)
	if err == nil {
		if e.Deployment.OccurredAt.IsZero() {
			e.Deployment.OccurredAt, e.OriginsByField["at"] = cmp.Or(in.StoredAt, now).UTC(), "the time of arrival"
		}
		err = CheckEventTime(e.Deployment.OccurredAt, now)
	}
	if err == nil && !e.droppedDay.IsZero() && e.droppedDay.Before(now) { // an old event must not become the newest
		err = CheckEventTime(e.droppedDay, now)
	}
	return e, e.addOriginToError(err)
}

// addOriginToError adds the source, and the expression that gave the invalid field.
func (e Event) addOriginToError(err error) error {
	if invalid, ok := errors.AsType[*InvalidEventError](err); ok {
		field, _, _ := strings.Cut(invalid.Field, ".")
		invalid.Rule = sanitizeAndTruncateText(e.OriginsByField[field], 200)
		if e.Source != nil {
			invalid.SourceName = e.Source.Name
		}
	}
	return err
}

func (r Reader) readWithoutTimeCheck(in Message) (Event, error) {
	e := Event{Source: r.Catalog.SourceBySubject(in.Subject), OriginsByField: map[string]string{}}
	if in.SourceName != "" {
		if e.Source = r.Catalog.SourceByName(in.SourceName); e.Source == nil {
			return e, newInvalidEventError("", "add it to the config file", "there is no [events.%s]", in.SourceName)
		}
	}
	t, err := newTranslation(r.Catalog, cmp.Or(e.Source, noSource), in, e.OriginsByField)
	if err != nil {
		return e, err
	}
	e.ReadingName, t.isStrict = t.reading.Name, r.isStrict
	if e.Deployment, err = t.readDeployment(); err != nil {
		return e, err
	}
	e.droppedDay = t.droppedDay
	if err := r.resolveNames(&e); err != nil {
		return e, err
	}
	if d := e.Deployment; e.Source != nil && !e.Source.MayAnnounce(d) {
		refusal := newInvalidEventError("", "add it to the source's services and environments", "may not announce %s in %s", d.Service, d.Environment)
		refusal.IsForbidden = true
		return e, refusal
	}
	return e, nil
}

// resolveNames lets aliases see the names as the tool wrote them. Afterwards they must be valid,
// because they reach rollback scripts.
func (r Reader) resolveNames(e *Event) error {
	raw, d := e.Deployment, &e.Deployment
	if r.ResolveAliases != nil {
		*d = r.ResolveAliases(raw)
	}
	check := func(field, raw string, name *string) error {
		if *name = strings.TrimLeft(*name, "/"); *name != strings.TrimLeft(raw, "/") {
			e.OriginsByField[field] = "a plan's alias for " + quoteValue(raw) + ", from " + cmp.Or(e.OriginsByField[field], "the body")
		}
		if !nameConstraint.matches(*name) {
			return newInvalidEventError(field, "add it to the aliases of a plan, or "+nameConstraint.hint, "%s is invalid", quoteValue(raw))
		}
		return nil
	}
	return cmp.Or(check("service", raw.Service, &d.Service), check("environment", raw.Environment, &d.Environment))
}
