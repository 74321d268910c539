//go:build long

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Five requests a second are enough for a verdict, and let all trials share two cores.
	userInterval = 200 * time.Millisecond
	// userTimeout also bounds how many requests wait at once.
	userTimeout = 5 * time.Second
)

// userRequest is a DNS query, a TCP dialogue, or else an HTTP request.
type userRequest struct {
	DNS                              string
	Send, Expect                     string
	Method, Host, Path, Accept, Body string
	Headers                          map[string]string
}

// thirdPartyUsers ask one service, and count how it answers.
type thirdPartyUsers struct {
	address  string
	requests []userRequest
	client   http.Client

	sent, failed atomic.Int64
}

// keepAsking catches up after a delay, so that the rate doesn't follow the machine's load.
func (u *thirdPartyUsers) keepAsking(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	due := time.Now()
	for n := 0; waitUnlessDone(ctx, time.Until(due)); n++ {
		due = due.Add(userInterval)
		running.Go(func() {
			err := u.ask(ctx, u.requests[n%len(u.requests)])
			u.sent.Add(1)
			if err != nil {
				u.failed.Add(1)
			}
		})
	}
}

func (u *thirdPartyUsers) shareOfFailures() float64 {
	return float64(u.failed.Load()) / float64(u.sent.Load())
}

func (u *thirdPartyUsers) resetCounts() {
	u.sent.Store(0)
	u.failed.Store(0)
}

// askEachOnce returns the failures.
func (u *thirdPartyUsers) askEachOnce(ctx context.Context) (failures []error) {
	for _, r := range u.requests {
		err := u.ask(ctx, r)
		if err != nil {
			failures = append(failures, err)
		}
	}
	return failures
}

func (u *thirdPartyUsers) ask(ctx context.Context, r userRequest) error {
	ctx, cancel := context.WithTimeout(ctx, userTimeout)
	defer cancel()
	switch {
	case r.DNS != "":
		return u.resolveName(ctx, r.DNS)
	case r.Send != "":
		return u.holdDialogue(ctx, r)
	}
	return u.fetchPage(ctx, r)
}

func (u *thirdPartyUsers) resolveName(ctx context.Context, name string) error {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, u.address)
	}}
	_, err := resolver.LookupIP(ctx, "ip4", name)
	return err
}

func (u *thirdPartyUsers) holdDialogue(ctx context.Context, r userRequest) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", u.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	deadline, _ := ctx.Deadline()
	conn.SetDeadline(deadline)
	fmt.Fprint(conn, r.Send, "\r\n")
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if err == nil && !strings.HasPrefix(reply, r.Expect) {
		return fmt.Errorf("%s: %q", r.Send, reply)
	}
	return err
}

func (u *thirdPartyUsers) fetchPage(ctx context.Context, r userRequest) error {
	request, err := http.NewRequestWithContext(ctx, r.Method, "http://"+u.address+r.Path, strings.NewReader(r.Body))
	if err != nil {
		return err
	}
	request.Host = r.Host
	if r.Accept != "" {
		request.Header.Set("Accept", r.Accept)
	}
	for name, value := range r.Headers {
		request.Header.Set(name, value)
	}
	response, err := u.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", r.Path, response.Status)
	}
	return err
}
