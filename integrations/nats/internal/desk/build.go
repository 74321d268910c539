package desk

import (
	"context"
	"errors"

	"github.com/bakewatch/bakewatch/internal/version"
)

// FetchBuild returns the build of the active daemon.
func (d client) FetchBuild(ctx context.Context) (version.Build, error) {
	about, err := sendUnsignedRequest[aboutReply](ctx, d, methodClientSignatureRequirements, aboutRequest{})
	return about.Build, err
}

// FetchBuild returns the oldest build among the partitions.
func (r router) FetchBuild(ctx context.Context) (version.Build, error) {
	about, err := sendUnsignedRequest[aboutReply](ctx, r.direct, methodClientSignatureRequirements, aboutRequest{})
	if err != nil {
		return version.Build{}, err
	}
	builds, errs := askPartitions(r, about.Partitions, func(d client) (version.Build, error) { return d.FetchBuild(ctx) })
	oldest := about.Build
	for _, build := range builds {
		if build.IsOlderThan(oldest) {
			oldest = build
		}
	}
	return oldest, errors.Join(errs...)
}
