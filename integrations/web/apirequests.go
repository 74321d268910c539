package web

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/internal/ceiling"
	"github.com/bakewatch/bakewatch/internal/earlypass"
	"github.com/bakewatch/bakewatch/internal/printable"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

const maxRequestBodyBytes = 16 << 10

// The JSON bodies. They never contain who sends a request.
type (
	listLanesResponse struct {
		Lanes []watcher.LaneView `json:"lanes"`
	}
	voteRequest struct {
		QuestionSeq uint64               `json:"question"`
		Choice      authority.VoteChoice `json:"choice"`
		Terms       ceiling.Terms        `json:"terms,omitzero"`
		Reason      string               `json:"reason"`
	}
	watchActionRequest struct {
		Reason string `json:"reason"`
	}
	cancelRequest struct {
		Reason *string `json:"reason"` // may be empty
	}
	rollbackRequest struct {
		watchActionRequest
		WholeRelease  bool   `json:"release"`
		FromVersion   string `json:"from"`
		ToVersion     string `json:"to"`
		ChoosesTarget bool   `json:"choose"`
		WithServices  string `json:"with"`
	}
	rollbackArmingRequest struct {
		Service             string         `json:"service"`
		Reason              string         `json:"reason"`
		AllowUnknownService bool           `json:"force"`
		DisarmDuration      rules.Duration `json:"for"`
		ClearsDamage        bool           `json:"after_damage"`
	}
	rollbackArmingResponse struct {
		Service string `json:"service"` // or watcher.AllServicesWildcard
	}
)

func listLanesForAPI(ctx context.Context, desk watcher.Desk, r *http.Request) (any, error) {
	lanes, err := watcher.ListLanes(ctx, desk, r.URL.Query().Get("query") == "true")
	from := senderOf(r)
	lanes = slices.DeleteFunc(lanes, func(l watcher.LaneView) bool { return !from.maySee(l.Lane) })
	if lanes == nil {
		lanes = []watcher.LaneView{}
	}
	return listLanesResponse{Lanes: lanes}, err
}

func fetchWatchForAPI(ctx context.Context, desk watcher.Desk, r *http.Request) (any, error) {
	ref := watchRefFromRequest(r)
	ref.SearchesJournal = r.URL.Query().Get("old") == "true"
	return scopeDesk(desk, r).ShowWatch(ctx, ref)
}

func recordAPIVote(ctx context.Context, desk watcher.Desk, r *http.Request, q voteRequest, by authority.IdentityProof) (any, error) {
	if q.QuestionSeq == 0 && !q.Choice.IsAboutFinding() && q.Choice != earlypass.Choice {
		return nil, fmt.Errorf("%w: question is missing: it is the question's number in the watch", errInvalidRequest)
	}
	if err := checkReasonNotTooLong(q.Reason); err != nil {
		return nil, err
	}
	return desk.RecordVote(ctx, watchRefFromRequest(r), authority.Vote{QuestionSeq: q.QuestionSeq, Choice: q.Choice, Terms: q.Terms, Reason: q.Reason, Proof: by})
}

func requestAPIRollback(ctx context.Context, desk watcher.Desk, r *http.Request, q rollbackRequest, by authority.IdentityProof) (any, error) {
	if err := q.check(); err != nil {
		return nil, err
	}
	ref := watchRefFromRequest(r)
	ref.WholeRelease, ref.FromVersion, ref.ToVersion = q.WholeRelease, q.FromVersion, q.ToVersion
	ref.ChoosesTarget, ref.WithServices = q.ChoosesTarget, q.WithServices
	return desk.OpenRollbackQuestion(ctx, ref, by, q.Reason)
}

func cancelAPIWatch(ctx context.Context, desk watcher.Desk, r *http.Request, q cancelRequest, by authority.IdentityProof) (any, error) {
	if q.Reason == nil {
		return nil, fmt.Errorf("%w: reason is missing", errInvalidRequest)
	}
	if err := checkReasonNotTooLong(*q.Reason); err != nil {
		return nil, err
	}
	return desk.CancelWatch(ctx, watchRefFromRequest(r), by, *q.Reason)
}

func (q watchActionRequest) check() error {
	if q.Reason == "" {
		return fmt.Errorf("%w: reason is missing", errInvalidRequest)
	}
	return checkReasonNotTooLong(q.Reason)
}

// newWatchAction adapts a desk method that takes a watch, a person and a reason.
func newWatchAction(method func(watcher.Desk, context.Context, watcher.WatchRef, authority.IdentityProof, string) (watcher.WatchView, error)) func(context.Context, watcher.Desk, *http.Request, watchActionRequest, authority.IdentityProof) (any, error) {
	return func(ctx context.Context, desk watcher.Desk, r *http.Request, q watchActionRequest, by authority.IdentityProof) (any, error) {
		if err := q.check(); err != nil {
			return nil, err
		}
		return method(desk, ctx, watchRefFromRequest(r), by, q.Reason)
	}
}

// newArmOrDisarmAction adapts the desk methods that disarm and arm rollbacks.
func newArmOrDisarmAction(method func(watcher.Desk, context.Context, watcher.RollbackArmingOrder) error) func(context.Context, watcher.Desk, *http.Request, rollbackArmingRequest, authority.IdentityProof) (any, error) {
	return func(ctx context.Context, desk watcher.Desk, _ *http.Request, q rollbackArmingRequest, by authority.IdentityProof) (any, error) {
		if err := checkReasonNotTooLong(q.Reason); err != nil {
			return nil, err
		}
		if q.Service == "" {
			return nil, fmt.Errorf("%w: service is missing: use a service's name, or %q for all", errInvalidRequest, watcher.AllServicesWildcard)
		}
		response := rollbackArmingResponse{Service: q.Service}
		if q.Service == watcher.AllServicesWildcard {
			q.Service = ""
		}
		return response, method(desk, ctx, watcher.RollbackArmingOrder{Service: q.Service, RequesterProof: by, DisarmedReason: q.Reason, AllowsUnknownService: q.AllowUnknownService, DisarmDuration: q.DisarmDuration, ClearsDamage: q.ClearsDamage})
	}
}

// watchRefFromRequest also takes the name from the query, because some proxies decode %2F in a path.
func watchRefFromRequest(r *http.Request) watcher.WatchRef {
	name := r.PathValue("ref")
	if name == "-" {
		name = r.URL.Query().Get("ref")
	}
	return watcher.WatchRef{NumberEventIDOrService: name, Environment: r.URL.Query().Get("environment"), CandidateVersion: r.URL.Query().Get("candidate")}
}

func checkReasonNotTooLong(reason string) error {
	if n := utf8.RuneCountInString(reason); n > watcher.MaxPersonReasonLength {
		return fmt.Errorf("%w: the reason has %d characters, the limit is %d", errInvalidRequest, n, watcher.MaxPersonReasonLength)
	}
	return nil
}

// decodeJSONBody rejects unknown fields, because a misspelled field would change what a request does.
func decodeJSONBody[Q any](w http.ResponseWriter, r *http.Request) (q Q, err error) {
	if kind, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || kind != "application/json" {
		return q, errContentTypeNotJSON
	}
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBodyBytes))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&q)
	if err == nil {
		if _, more := decoder.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("unexpected data after the JSON object")
		}
	}
	var large *http.MaxBytesError
	if errors.As(err, &large) {
		return q, errRequestTooLarge
	}
	if err != nil {
		return q, fmt.Errorf("%w: %w", errInvalidRequest, err)
	}
	return q, nil
}

func writeJSON(w http.ResponseWriter, status int, response any) {
	text, err := json.Marshal(response)
	if err != nil {
		writeProblem(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = printable.Writer{Raw: w}.Write(append(text, '\n'))
}
