//go:build long

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// realService is a process from tools/services, with its supervisor and its users.
type realService struct {
	Name, Program   string
	Port, UsersPort int // they differ behind a proxy
	command         []string
	behavior        string // of its new version
	want            realResult

	served   atomic.Int64
	wasAsked atomic.Bool  // what is live
	draining sync.RWMutex // each request holds it for reading

	mu          sync.Mutex
	version     string
	stopProcess func()
}

// deploy replaces the process, and returns when the new one listens or has exited. It is restarted until ctx ends.
func (s *realService) deploy(ctx context.Context, version, behavior string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopProcess()
	ctx, cancel := context.WithCancel(ctx)
	var supervisor sync.WaitGroup
	var hasExited atomic.Bool
	s.version, s.stopProcess = version, func() { cancel(); supervisor.Wait() }
	supervisor.Go(func() { // pauses for longer than a scrape interval, so that each crash is seen
		for again := true; again; again = waitUnlessDone(ctx, 6*time.Second) {
			process := exec.CommandContext(ctx, s.command[0], slices.Concat(s.command[1:], []string{strconv.Itoa(s.Port), version, behavior})...)
			if _, err := process.StdinPipe(); err == nil { // it exits when its input ends
				_ = process.Run()
			}
			hasExited.Store(true)
		}
	})
	for !hasExited.Load() && !isPortOpen(s.Port) {
		waitUnlessDone(ctx, 100*time.Millisecond)
	}
}

func (s *realService) liveVersion() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.version
}

// sendRequests sends ten a second from users who never give up, and a health check.
// It catches up after a delay. A rate that followed the machine's load would make failures look like extra requests.
func (s *realService) sendRequests(ctx context.Context) {
	const maxWaitingUsers = 150
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 10}}
	defer client.CloseIdleConnections()
	var running sync.WaitGroup
	defer running.Wait()
	var waiting atomic.Int64
	due := time.Now()
	for n := 0; waitUnlessDone(ctx, time.Until(due)); n++ {
		due = due.Add(100 * time.Millisecond)
		if n%10 == 0 {
			running.Go(func() { isServed(ctx, client, s.Port, "/healthz") })
		}
		if waiting.Load() < maxWaitingUsers && s.draining.TryRLock() {
			waiting.Add(1)
			running.Go(func() {
				defer s.draining.RUnlock()
				defer waiting.Add(-1)
				if isServed(ctx, client, s.UsersPort, s.routeOfRequest(n)) {
					s.served.Add(1)
				}
			})
		}
	}
}

func (s *realService) routeOfRequest(n int) string {
	if s.behavior == "route" && n%5 == 0 {
		return "/pay"
	}
	return "/orders"
}

func isServed(ctx context.Context, client *http.Client, port int, route string) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, route), http.NoBody)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return err == nil && response.StatusCode == http.StatusOK
}

func isPortOpen(port int) bool {
	conn, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(port))
	return err == nil && conn.Close() == nil
}

func waitUnlessDone(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
