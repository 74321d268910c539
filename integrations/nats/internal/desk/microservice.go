package desk

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"
)

// This file serves requests as a NATS service that `nats micro` can find. Unlike the client's package micro,
// whose protocol it speaks, it lets the caller guard every subscription, also those for discovery.

// microEndpoint handles the requests on one subject, one after another.
type microEndpoint struct {
	Name, Subject, QueueGroup string
	Handle                    func(*nats.Msg) error // responds itself; the error is for the statistics
}

// microConfig describes a service.
type microConfig struct {
	Name, Version, Description string
	Endpoints                  []microEndpoint
	Guard                      func(nats.MsgHandler) nats.MsgHandler
}

// microService is a running service.
type microService struct {
	nc            *nats.Conn
	subscriptions []*nats.Subscription
	statsMu       sync.Mutex
}

// startMicroService subscribes to the endpoints and to discovery. Call Stop even if it fails.
func startMicroService(nc *nats.Conn, cfg microConfig) (*microService, error) {
	s := &microService{nc: nc}
	var errs []error
	subscribe := func(subject, queue string, handle nats.MsgHandler) {
		subscription, err := nc.QueueSubscribe(subject, queue, cfg.Guard(handle))
		if errs = append(errs, err); err == nil {
			s.subscriptions = append(s.subscriptions, subscription)
		}
	}
	self := micro.ServiceIdentity{Name: cfg.Name, ID: rand.Text(), Version: cfg.Version, Metadata: map[string]string{}}
	info := micro.Info{ServiceIdentity: self, Type: micro.InfoResponseType, Description: cfg.Description}
	stats := micro.Stats{ServiceIdentity: self, Type: micro.StatsResponseType, Started: time.Now().UTC()}
	for _, e := range cfg.Endpoints {
		counts := &micro.EndpointStats{Name: e.Name, Subject: e.Subject, QueueGroup: e.QueueGroup}
		stats.Endpoints = append(stats.Endpoints, counts)
		info.Endpoints = append(info.Endpoints, micro.EndpointInfo{Name: e.Name, Subject: e.Subject, QueueGroup: e.QueueGroup})
		subscribe(e.Subject, e.QueueGroup, s.countRequests(e, counts))
	}
	ping := micro.Ping{ServiceIdentity: self, Type: micro.PingResponseType}
	for verb, handle := range map[micro.Verb]nats.MsgHandler{micro.PingVerb: respondWith(s, ping), micro.InfoVerb: respondWith(s, info), micro.StatsVerb: respondWith(s, stats)} {
		for _, addressee := range []string{"", "." + self.Name, "." + self.Name + "." + self.ID} {
			subscribe(micro.APIPrefix+"."+verb.String()+addressee, "", handle)
		}
	}
	return s, errors.Join(errs...)
}

func respondWith[Reply micro.Ping | micro.Info | micro.Stats](s *microService, reply Reply) nats.MsgHandler {
	return func(msg *nats.Msg) {
		s.statsMu.Lock()
		text, err := json.Marshal(reply)
		s.statsMu.Unlock()
		if err == nil {
			_ = msg.Respond(text) // the client reports a missing answer
		}
	}
}

func (s *microService) countRequests(e microEndpoint, counts *micro.EndpointStats) nats.MsgHandler {
	return func(msg *nats.Msg) {
		started := time.Now()
		err := e.Handle(msg)
		s.statsMu.Lock()
		defer s.statsMu.Unlock()
		counts.NumRequests++
		counts.ProcessingTime += time.Since(started)
		counts.AverageProcessingTime = counts.ProcessingTime / time.Duration(counts.NumRequests)
		if err != nil {
			counts.NumErrors++
			counts.LastError = err.Error()
		}
	}
}

// Stop ends the subscriptions. It doesn't wait for running requests.
func (s *microService) Stop() error {
	end := (*nats.Subscription).Drain
	if !s.nc.IsConnected() { // a reconnection renews a draining one, and the server would then send requests that nobody answers
		end = (*nats.Subscription).Unsubscribe
	}
	var errs []error
	for _, subscription := range s.subscriptions {
		if err := end(subscription); !errors.Is(err, nats.ErrConnectionClosed) && !errors.Is(err, nats.ErrBadSubscription) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
