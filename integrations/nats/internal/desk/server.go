package desk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/cluster"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/link"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/internal/panics"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const (
	requestTimeout  = 10 * time.Second
	maxLanesPerPage = 500
	apiVersion      = "1.0.0"
)

// ServerConfig configures Serve. Only Desk and SeenSignatureStore are required.
type ServerConfig struct {
	Desk               watcher.Desk
	SeenSignatureStore *cluster.FactStore     // stores the ids of signed requests, to detect replays
	SignedClusterName  string                 // the cluster that requests must be signed for
	Claims             *cluster.ClaimRegistry // required in a partition
	// AdvertisesRequiredSignatures reports whether requests that change something must be signed;
	// default: false. The server only passes this on to clients.
	AdvertisesRequiredSignatures func() bool
	// IdentifyPersonByProof returns the person that a proof belongs to. If it returns an error, the
	// request is refused; default: accept all.
	IdentifyPersonByProof func(authority.IdentityProof) (string, error)
	// OnUnauthenticatedRequest is called for each request from an unknown sender.
	OnUnauthenticatedRequest func(method string)
	// RecordUnprovenVote writes a vote from an unknown sender to the journal.
	RecordUnprovenVote func(context.Context, watcher.WatchRef, watcher.UnprovenVote) error
	Now                func() time.Time // default: time.Now
	Log                *slog.Logger     // default: the connection's
}

func (c *ServerConfig) applyDefaults(conn *link.Conn) {
	if c.AdvertisesRequiredSignatures == nil {
		c.AdvertisesRequiredSignatures = func() bool { return false }
	}
	if c.IdentifyPersonByProof == nil {
		c.IdentifyPersonByProof = func(p authority.IdentityProof) (string, error) { return p.Subject, nil }
	}
	if c.OnUnauthenticatedRequest == nil {
		c.OnUnauthenticatedRequest = func(string) {}
	}
	if c.RecordUnprovenVote == nil {
		c.RecordUnprovenVote = func(context.Context, watcher.WatchRef, watcher.UnprovenVote) error { return nil }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	c.Log = cmp.Or(c.Log, conn.Log)
}

type server struct {
	ServerConfig
	partition    string
	maxReplySize int             // bytes
	ctx          context.Context //nolint:containedctx // ends with the server, not with a request

	mu                      sync.Mutex
	isStopped               bool
	activeRequestsWaitGroup sync.WaitGroup
}

// Serve serves the API on the subjects bakewatch.api.<method> and
// bakewatch.verdict.<environment>.<service>. A partition serves bakewatch.api.<partition>.<method>. The returned stop
// waits for running requests.
func Serve(c *link.Conn, cfg ServerConfig) (stop func() error, err error) {
	cfg.applyDefaults(c)
	ctx, cancel := context.WithCancel(context.Background())
	s := &server{
		ServerConfig: cfg, ctx: ctx, partition: c.Partition,
		maxReplySize: int(c.NATS.MaxPayload()) - 1024, // room for headers
	}
	running, err := startMicroService(c.NATS, microConfig{
		Name: "bakewatch", Version: apiVersion, Description: "The API of Bakewatch", Endpoints: s.listEndpoints(), Guard: c.GuardReplies,
	})
	stop = func() error {
		err := running.Stop()
		s.mu.Lock()
		s.isStopped = true
		s.mu.Unlock()
		s.activeRequestsWaitGroup.Wait()
		cancel()
		return err
	}
	if err == nil {
		err = c.NATS.FlushTimeout(requestTimeout) // until the server knows the subscriptions
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("serve the desk: %w", err), stop())
	}
	return stop, nil
}

func (s *server) listEndpoints() []microEndpoint {
	d := s.Desk
	endpoints := []microEndpoint{
		s.newEndpoint(methodListLanes, newJSONHandler(s.listLanesPage)),
		s.newEndpoint(methodShowWatch, newJSONHandler(func(ctx context.Context, _ *nats.Msg, r showWatchRequest) (watcher.WatchView, error) {
			return d.ShowWatch(ctx, r.WatchRef)
		})),
		s.newEndpoint(methodClientSignatureRequirements, newJSONHandler(s.describeDaemon)),
		s.newEndpoint(methodRecordVote, newHandlerWithIdentityProof(s, func(ctx context.Context, r voteRequest, by authority.IdentityProof) (watcher.WatchView, error) {
			return d.RecordVote(ctx, r.WatchRef, authority.Vote{QuestionSeq: r.Vote.QuestionSeq, Choice: r.Vote.Choice, Terms: r.Vote.Terms, Reason: r.Vote.Reason, Proof: by})
		})),
		s.newEndpoint(methodCancelWatch, newHandlerWithIdentityProof(s, newWatchActionHandler(d.CancelWatch))),
		s.newEndpoint(methodRequestRollback, newHandlerWithIdentityProof(s, newWatchActionHandler(d.OpenRollbackQuestion))),
		s.newEndpoint(methodReportFalseAlarm, newHandlerWithIdentityProof(s, newWatchActionHandler(d.ReportFalseAlarm))),
		s.newEndpoint(methodDisarmRollbacks, newHandlerWithIdentityProof(s, func(ctx context.Context, r rollbackArmingRequest, by authority.IdentityProof) (emptyRequestOrReply, error) {
			return emptyRequestOrReply{}, d.DisarmRollbacks(ctx, r.toArmingOrder(by))
		})),
		s.newEndpoint(methodArmRollbacks, newHandlerWithIdentityProof(s, func(ctx context.Context, r rollbackArmingRequest, by authority.IdentityProof) (emptyRequestOrReply, error) {
			return emptyRequestOrReply{}, d.ArmRollbacks(ctx, r.toArmingOrder(by))
		})),
		{Name: "verdict", Subject: wire.VerdictPrefix + "*.*", QueueGroup: wire.AppendPartition(micro.DefaultQueueGroup, "-", s.partition), Handle: s.respondWithPromotionAdvice},
	}
	if s.servesReleaseRows() {
		endpoints = append(endpoints, s.newEndpoint(methodListReleaseRows, newJSONHandler(s.listReleaseRows)))
	}
	if s.partition != "" { // any partition tells a client which partitions there are
		shared := s.newEndpoint("partitions", newJSONHandler(s.describeDaemon))
		shared.Subject = apiSubject("", methodClientSignatureRequirements)
		endpoints = append(endpoints, shared)
	}
	return endpoints
}

func (s *server) newEndpoint(method string, handle requestHandler) microEndpoint {
	return microEndpoint{
		Name: method, Subject: apiSubject(s.partition, method), QueueGroup: micro.DefaultQueueGroup,
		Handle: func(req *nats.Msg) error { return s.handleAndRespond(req, handle) },
	}
}

func (s *server) describeDaemon(ctx context.Context, _ *nats.Msg, r aboutRequest) (aboutReply, error) {
	if s.partition != "" && r.IsForOrder {
		ctx, cancel := context.WithTimeout(ctx, partitionLookupTimeout/2)
		defer cancel()
		if err := s.Claims.ReadAllClaims(ctx); err != nil { // disarming the known partitions is better than disarming none
			s.Log.Warn("can't read the claims, so an order may miss a new partition", "err", err)
		}
	}
	reply := aboutReply{ClientSignatureRequirements: ClientSignatureRequirements{ClusterName: s.SignedClusterName, RequiresSignedChangeRequests: s.AdvertisesRequiredSignatures()}}
	if s.partition != "" {
		reply.Partitions, reply.PartitionsOfService = cluster.ListPartitions(s.Claims), cluster.ListOwners(s.Claims, r.Service, r.Environment)
	}
	reply.Build = version.Current()
	reply.MissingPlan = s.describeMissingPlan(r)
	return reply, nil
}

func (s *server) methodOf(req *nats.Msg) string {
	return strings.TrimPrefix(req.Subject, apiSubject(s.partition, ""))
}

// newWatchActionHandler adapts the Desk methods that cancel, roll back or report a false alarm.
func newWatchActionHandler(method func(context.Context, watcher.WatchRef, authority.IdentityProof, string) (watcher.WatchView, error)) func(context.Context, watchActionRequest, authority.IdentityProof) (watcher.WatchView, error) {
	return func(ctx context.Context, r watchActionRequest, by authority.IdentityProof) (watcher.WatchView, error) {
		return method(ctx, r.ref(), by, r.Reason)
	}
}

// requestHandler returns the reply as JSON.
type requestHandler func(context.Context, *nats.Msg) ([]byte, error)

// newJSONHandler doesn't authenticate, so by itself it is for requests that change nothing.
func newJSONHandler[Request, Reply any](handle func(context.Context, *nats.Msg, Request) (Reply, error)) requestHandler {
	return func(ctx context.Context, req *nats.Msg) ([]byte, error) {
		var request Request
		if err := json.Unmarshal(req.Data, &request); err != nil && len(req.Data) > 0 {
			return nil, fmt.Errorf("%w: %w", watcher.ErrInvalidRequest, err)
		}
		reply, err := handle(ctx, req, request)
		if err != nil {
			return nil, err
		}
		return json.Marshal(reply)
	}
}

// newHandlerWithIdentityProof handles requests that change something.
func newHandlerWithIdentityProof[Request interface {
	senderName() string
	reason() string
}, Reply any](s *server, handle func(context.Context, Request, authority.IdentityProof) (Reply, error)) requestHandler {
	return newJSONHandler(func(ctx context.Context, req *nats.Msg, request Request) (none Reply, _ error) {
		if n := utf8.RuneCountInString(request.reason()); n > watcher.MaxPersonReasonLength {
			return none, fmt.Errorf("%w: the reason has %d characters, the maximum is %d", watcher.ErrInvalidRequest, n, watcher.MaxPersonReasonLength)
		}
		by, err := s.authenticateIfSignedAndRejectReplay(ctx, req, request.senderName())
		if err != nil {
			s.recordVoteIfRefusedAsUnproven(ctx, req, request, err)
			return none, err
		}
		return handle(ctx, request, by)
	})
}

// beginRequestUnlessStopped returns false if the server is stopping. Otherwise stop waits for this request.
func (s *server) beginRequestUnlessStopped() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isStopped {
		return false
	}
	s.activeRequestsWaitGroup.Add(1)
	return true
}

func (s *server) handleAndRespond(req *nats.Msg, handle requestHandler) error {
	if !s.beginRequestUnlessStopped() {
		return nil // without a reply, the client asks the next daemon
	}
	defer s.activeRequestsWaitGroup.Done()
	reply, err := s.callHandlerAndRecoverPanic(handle, req)
	if err == nil && len(reply) > s.maxReplySize {
		err = fmt.Errorf("the reply exceeds the server's max_payload: %d bytes, the maximum is %d", len(reply), s.maxReplySize)
	}
	if errorCodeOf(err) == errorCodeUnauthorized {
		s.Log.Warn("request refused", slog.String("subject", req.Subject), slog.Any("reason", err))
		s.OnUnauthenticatedRequest(s.methodOf(req))
	}
	if err := respond(req, reply, err); err != nil {
		s.Log.Warn("can't respond to request", slog.String("subject", req.Subject), slog.Any("error", err))
	}
	return err
}

func (s *server) callHandlerAndRecoverPanic(handle requestHandler, req *nats.Msg) (_ []byte, err error) {
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
	defer cancel()
	defer panics.Into(&err)
	return handle(ctx, req)
}

// protectionDesk is a desk that knows the plans.
type protectionDesk interface {
	ListPlannedLanes() []watcher.LaneView
	ForecastLanes(context.Context, []rules.LaneID) map[rules.LaneID]*watcher.Protection
}

// maxForecastsPerPage is about as many as Prometheus and the executors can answer for within one request.
const maxForecastsPerPage = 50

// forecastPage returns the next lanes with their forecasts.
func forecastPage(ctx context.Context, plans protectionDesk, after *rules.LaneID) (page []watcher.LaneView, hasMore bool) {
	var ids []rules.LaneID
	owners := map[rules.LaneID]string{}
	for _, l := range plans.ListPlannedLanes() {
		owners[l.Lane] = l.Owner
		if after == nil || compareLaneIDs(l.Lane, *after) > 0 {
			ids = append(ids, l.Lane)
		}
	}
	slices.SortFunc(ids, compareLaneIDs)
	next := ids[:min(len(ids), maxForecastsPerPage)]
	forecasts := plans.ForecastLanes(ctx, next)
	for _, id := range next {
		page = append(page, watcher.LaneView{Lane: id, Owner: owners[id], Protection: forecasts[id]})
	}
	return page, len(next) < len(ids)
}

// listLanesPage returns a page of lanes that fits into a reply.
func (s *server) listLanesPage(ctx context.Context, _ *nats.Msg, r listLanesRequest) (listLanesReply, error) {
	lanes, err := watcher.ListLanes(ctx, s.Desk, r.WantsQueries)
	if err != nil {
		return listLanesReply{}, err
	}
	reply := listLanesReply{Lanes: []watcher.LaneView{}}
	if plans, forecasts := s.Desk.(protectionDesk); forecasts && r.WantsProtection {
		lanes, reply.HasMore = forecastPage(ctx, plans, r.AfterLane)
	}
	remainingBytes := s.maxReplySize / 2
	for _, lane := range lanes {
		if r.AfterLane != nil && compareLaneIDs(lane.Lane, *r.AfterLane) <= 0 {
			continue
		}
		text, err := json.Marshal(lane)
		if err != nil {
			return listLanesReply{}, err
		}
		if remainingBytes -= len(text); len(reply.Lanes) > 0 && (remainingBytes < 0 || len(reply.Lanes) == maxLanesPerPage) {
			reply.HasMore = true
			break
		}
		reply.Lanes = append(reply.Lanes, lane)
	}
	return reply, nil
}

// compareLaneIDs is the order of Desk.ListLanes.
func compareLaneIDs(a, b rules.LaneID) int {
	return cmp.Or(cmp.Compare(a.Environment, b.Environment), cmp.Compare(a.Service, b.Service), cmp.Compare(a.FeatureFlag, b.FeatureFlag))
}
