package desk

import (
	"context"
	"encoding/json"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/bakewatch/bakewatch/internal/releaserow"
)

// methodListReleaseRows is for the commands of this very build. Partitions don't serve it, because a report covers them all.
const methodListReleaseRows = "rows"

func (s *server) listReleaseRows(ctx context.Context, _ *nats.Msg, q releaserow.Query) (releaserow.Page, error) {
	return s.Desk.(releaserow.Lister).ListReleaseRows(ctx, q) //nolint:forcetypeassert // see servesReleaseRows
}

func (s *server) servesReleaseRows() bool {
	_, hasRows := s.Desk.(releaserow.Lister)
	return hasRows && s.partition == ""
}

// ListReleaseRows implements releaserow.Lister. It asks once, because the journal can answer instead.
func (r router) ListReleaseRows(ctx context.Context, q releaserow.Query) (page releaserow.Page, _ error) {
	request, err := json.Marshal(q)
	if err != nil {
		return page, err
	}
	reply, err := r.direct.nc.RequestWithContext(ctx, apiSubject("", methodListReleaseRows), request)
	if err != nil {
		return page, err
	}
	if code := reply.Header.Get(micro.ErrorCodeHeader); code != "" {
		return page, newRemoteError(code, reply.Header.Get(micro.ErrorHeader))
	}
	err = json.Unmarshal(reply.Data, &page)
	return page, err
}
