// Package desk is the daemon's API for commands and tools, both server and client. Start reading at Serve.
package desk

import (
	"cmp"
	"errors"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/bakewatch/bakewatch/actions/authority"
	"github.com/bakewatch/bakewatch/integrations/nats/internal/wire"
	"github.com/bakewatch/bakewatch/internal/version"
	"github.com/bakewatch/bakewatch/rules"
	"github.com/bakewatch/bakewatch/watcher"
)

// The methods of the API. Their subjects are bakewatch.api.<method>.
const (
	methodListLanes                   = "list"
	methodShowWatch                   = "show"
	methodRecordVote                  = "answer"
	methodCancelWatch                 = "cancel"
	methodRequestRollback             = "rollback"
	methodReportFalseAlarm            = "wrong"
	methodDisarmRollbacks             = "disarm"
	methodArmRollbacks                = "arm"
	methodClientSignatureRequirements = "about"
)

// Requests and replies, as JSON. Unknown fields are ignored, so that an older command works with a
// newer daemon.
type (
	listLanesRequest struct {
		AfterLane       *rules.LaneID `json:"after,omitempty"` // the last lane of the previous page
		WantsQueries    bool          `json:"query,omitempty"`
		WantsProtection bool          `json:"protection,omitempty"`
	}
	listLanesReply struct {
		Lanes   []watcher.LaneView `json:"lanes"`
		HasMore bool               `json:"more,omitempty"`
	}
	showWatchRequest struct {
		WatchRef watcher.WatchRef `json:"ref"`
	}
	// unsignedRequestSenderInfo is who an unsigned request says it is from. The server never reads an
	// authority.IdentityProof from a request, but creates it itself.
	unsignedRequestSenderInfo struct {
		SenderName string `json:"by,omitempty"`
	}
	voteRequest struct {
		unsignedRequestSenderInfo
		WatchRef watcher.WatchRef `json:"ref"`
		Vote     authority.Vote   `json:"vote"` // only question, choice and reason are used
	}
	watchActionRequest struct {
		unsignedRequestSenderInfo
		WatchRef watcher.WatchRef `json:"ref"`
		Reason   string           `json:"reason"`
		// ConfirmedRef replaces WatchRef if the command of 0.6.0 orders a rollback that names versions.
		ConfirmedRef watcher.WatchRef `json:"confirmed,omitzero"`
	}
	rollbackArmingRequest struct {
		unsignedRequestSenderInfo
		Service              string         `json:"service,omitempty"`
		Reason               string         `json:"reason,omitempty"`
		AllowsUnknownService bool           `json:"force,omitempty"`
		ClearsDamage         bool           `json:"after_damage,omitempty"`
		DisarmDuration       rules.Duration `json:"for,omitempty"`
	}
	emptyRequestOrReply struct{}
	aboutRequest        struct {
		Service     string `json:"service,omitempty"`
		Environment string `json:"environment,omitempty"`
		IsForOrder  bool   `json:"for_order,omitempty"` // it must not miss a partition that has just joined
		ChecksPlan  bool   `json:"check_plan,omitempty"`
	}
	aboutReply struct {
		ClientSignatureRequirements
		Build               version.Build `json:"build,omitzero"`
		Partitions          []string      `json:"partitions,omitempty"`         // also those that are down
		PartitionsOfService []string      `json:"service_partitions,omitempty"` // those that claim the request's service
		MissingPlan         string        `json:"no_plan,omitempty"`            // sentences, if the request asks for them
	}
)

// ClientSignatureRequirements tells clients whether and for which cluster to sign.
type ClientSignatureRequirements struct {
	ClusterName                  string `json:"cluster"`
	RequiresSignedChangeRequests bool   `json:"signed"` // of events, votes and other requests that change something
}

func (c unsignedRequestSenderInfo) senderName() string { return c.SenderName }

func (r voteRequest) reason() string           { return r.Vote.Reason }
func (r watchActionRequest) reason() string    { return r.Reason }
func (r rollbackArmingRequest) reason() string { return r.Reason }

func (r rollbackArmingRequest) toArmingOrder(by authority.IdentityProof) watcher.RollbackArmingOrder {
	return watcher.RollbackArmingOrder{Service: r.Service, RequesterProof: by, DisarmedReason: r.Reason, AllowsUnknownService: r.AllowsUnknownService, ClearsDamage: r.ClearsDamage, DisarmDuration: r.DisarmDuration}
}

// Error codes in replies, with the meaning they have in HTTP.
const (
	errorCodeBadRequest   = "400"
	errorCodeUnauthorized = "401"
	errorCodeForbidden    = "403"
	errorCodeNotFound     = "404"
	errorCodeConflict     = "409"
	errorCodeRefused      = "422"
	errorCodeInternal     = "500"
)

// errorCodeMappings maps errors to codes on the server, and codes to errors on the client. The first
// match counts.
var errorCodeMappings = []struct {
	code  string
	err   error
	cause error // also wrapped by the client's error; may be nil
}{
	{errorCodeBadRequest, watcher.ErrInvalidRequest, nil},
	{errorCodeForbidden, watcher.ErrSenderNotTrusted, watcher.ErrRefused},
	{errorCodeUnauthorized, authority.ErrIdentityNotProven, watcher.ErrRefused},
	{errorCodeNotFound, watcher.ErrNotFound, nil},
	{errorCodeConflict, watcher.ErrJournalConflict, nil},
	{errorCodeRefused, watcher.ErrRefused, nil},
}

func errorCodeOf(err error) string {
	for _, c := range errorCodeMappings {
		if errors.Is(err, c.err) {
			return c.code
		}
	}
	return errorCodeInternal
}

// remoteError is an error from the daemon. It wraps the same sentinel errors.
type remoteError struct {
	text        string
	sentinelErr error // may be nil
}

func (e *remoteError) Error() string { return e.text }
func (e *remoteError) Unwrap() error { return e.sentinelErr }

func newRemoteError(code, text string) error {
	for _, c := range errorCodeMappings {
		if c.code == code {
			return &remoteError{text: text, sentinelErr: errors.Join(c.err, c.cause)}
		}
	}
	return &remoteError{text: text}
}

// respond sends the data, or else the failure in the headers of a NATS service.
func respond(request *nats.Msg, data []byte, failure error) error {
	if failure == nil {
		return request.Respond(data)
	}
	return request.RespondMsg(&nats.Msg{Header: nats.Header{
		micro.ErrorCodeHeader: {errorCodeOf(failure)},
		micro.ErrorHeader:     {wire.HeaderValue(failure.Error(), wire.MaxHeaderBytes)},
	}})
}

func apiSubject(partition, method string) string {
	return wire.AppendPartition(wire.APIPrefix, ".", partition) + "." + method
}

func (r watchActionRequest) ref() watcher.WatchRef { return cmp.Or(r.ConfirmedRef, r.WatchRef) }
