package link

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/bakewatch/bakewatch/rules/eventsource"
)

const (
	// maxSourceDepth ends the search among streams that source from each other.
	maxSourceDepth = 3
	// sourceLookupTimeout is short, because the user may have no permission for other streams.
	sourceLookupTimeout = 2 * time.Second
)

// input is one way into a stream.
type input struct {
	subject string // as the stream stores it
	via     string // the stream that takes what is published on that subject; empty if it is renamed on the way
}

// listInputs follows sources and mirrors to a depth. A stream that it can't look at may have any subject.
func (c *Conn) listInputs(ctx context.Context, stream jetstream.StreamConfig, depth int) (inputs []input) {
	ctx, cancel := context.WithTimeout(ctx, sourceLookupTimeout)
	defer cancel()
	for _, subject := range stream.Subjects {
		inputs = append(inputs, input{subject, stream.Name})
	}
	sources := stream.Sources
	if stream.Mirror != nil {
		sources = []*jetstream.StreamSource{stream.Mirror}
	}
	for _, source := range sources {
		inputs = append(inputs, filterInputs(c.listSourceInputs(ctx, source, depth), source.FilterSubject, source.SubjectTransforms)...)
	}
	rename := stream.SubjectTransform
	if rename == nil {
		return inputs
	}
	renamed := transformInputs(inputs, *rename)
	isRenamed := func(in input) bool { return server.SubjectMatchesFilter(in.subject, cmp.Or(rename.Source, ">")) }
	return append(slices.DeleteFunc(inputs, isRenamed), renamed...)
}

func (c *Conn) listSourceInputs(ctx context.Context, source *jetstream.StreamSource, depth int) []input {
	if depth > 0 && source.External == nil {
		if origin, err := c.JS.Stream(ctx, source.Name); err == nil {
			return c.listInputs(ctx, origin.CachedInfo().Config, depth-1)
		}
	}
	return []input{{">", source.Name}}
}

// filterInputs returns what a source lets through. It has a filter, transforms or neither.
func filterInputs(inputs []input, filter string, transforms []jetstream.SubjectTransformConfig) (passed []input) {
	if len(transforms) == 0 {
		return transformInputs(inputs, jetstream.SubjectTransformConfig{Source: filter})
	}
	for _, transform := range transforms {
		passed = append(passed, transformInputs(inputs, transform)...)
	}
	return passed
}

// transformInputs returns the inputs that match, under their new subjects.
func transformInputs(inputs []input, transform jetstream.SubjectTransformConfig) (matched []input) {
	filter := cmp.Or(transform.Source, ">")
	for _, in := range inputs {
		switch {
		case !eventsource.SubjectsOverlap(in.subject, filter):
			continue
		case transform.Destination != "" && transform.Destination != filter:
			in = input{subject: widenDestination(transform.Destination)}
		case !server.SubjectMatchesFilter(in.subject, filter):
			in.subject = filter
		}
		matched = append(matched, in)
	}
	return matched
}

// widenDestination ends with ">" at the first function, such as {{split(1,-)}} or $1, which can give several tokens.
func widenDestination(destination string) string {
	tokens := strings.Split(destination, ".")
	for i, token := range tokens {
		if strings.HasPrefix(token, "{{") || strings.HasPrefix(token, "$") {
			return strings.Join(append(tokens[:i], ">"), ".")
		}
	}
	return destination
}

// selectSubjects returns the subjects of the inputs that overlap with a wanted one.
func selectSubjects(inputs []input, wanted ...string) (subjects []string) {
	for _, in := range inputs {
		if slices.ContainsFunc(wanted, func(subject string) bool { return eventsource.SubjectsOverlap(in.subject, subject) }) {
			subjects = append(subjects, in.subject)
		}
	}
	return subjects
}

// ListSourcesOf returns the other streams from which an event on this subject reaches the stream of events.
func (c *Conn) ListSourcesOf(ctx context.Context, subject string) (names []string, _ error) {
	if c.ExistingEventStream == "" {
		return nil, nil
	}
	stream, err := c.JS.Stream(ctx, c.ExistingEventStream)
	if err != nil || CoversSubject(stream.CachedInfo().Config.Subjects, subject) {
		return nil, err
	}
	for _, in := range c.listInputs(ctx, stream.CachedInfo().Config, maxSourceDepth) {
		if in.via != "" && server.SubjectMatchesFilter(subject, in.subject) {
			names = append(names, in.via)
		}
	}
	return names, nil
}
