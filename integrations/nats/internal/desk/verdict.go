package desk

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// respondWithPromotionAdvice serves bakewatch.verdict.<environment>.<service>, which says whether a version
// may be promoted. A dot in a name is written as %2E. The body can contain the version and stage.
func (s *server) respondWithPromotionAdvice(req *nats.Msg) error {
	if s.isAboutLaneOfOtherPartition(req) {
		return nil
	}
	return s.handleAndRespond(req, newJSONHandler(s.handlePromotionAdviceRequest))
}

// isAboutLaneOfOtherPartition is needed because every partition receives the request.
func (s *server) isAboutLaneOfOtherPartition(req *nats.Msg) bool {
	var about watcher.PromotionAdviceRequest
	if s.partition == "" || fillAdviceRequestFromSubject(req.Subject, &about) != nil {
		return false
	}
	owner := s.Claims.OwnerOf(rules.LaneID{Service: about.Service, Environment: about.Environment})
	return owner != "" && owner != s.partition
}

func (s *server) handlePromotionAdviceRequest(ctx context.Context, req *nats.Msg, request watcher.PromotionAdviceRequest) (watcher.PromotionAdvice, error) {
	if err := fillAdviceRequestFromSubject(req.Subject, &request); err != nil {
		return watcher.PromotionAdvice{}, err
	}
	return watcher.AdvisePromotion(ctx, s.Desk, request)
}

// fillAdviceRequestFromSubject sets the environment and service. If the body contains them too, they must
// match, because NATS grants permissions by subject.
func fillAdviceRequestFromSubject(subject string, request *watcher.PromotionAdviceRequest) error {
	environment, service, _ := strings.Cut(strings.TrimPrefix(subject, wire.VerdictPrefix), ".")
	for _, field := range []struct {
		token string
		value *string
	}{{environment, &request.Environment}, {service, &request.Service}} {
		name, err := url.PathUnescape(field.token)
		if err != nil {
			return fmt.Errorf("%w: invalid name %q in the subject: %w", watcher.ErrInvalidRequest, field.token, err)
		}
		if *field.value != "" && *field.value != name {
			return fmt.Errorf("%w: %q in the body, but %q in the subject", watcher.ErrInvalidRequest, *field.value, name)
		}
		*field.value = name
	}
	return nil
}
