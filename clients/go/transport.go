package fencepost

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// maxMessageBytes is the limit of gRPC, which the nodes' responses stay well below.
const maxMessageBytes = 4 << 20

// surveyTimeout is how long the first acquire waits for the cluster names behind all endpoints.
const surveyTimeout = 500 * time.Millisecond

// transport sends single attempts in the JSON form of the Connect protocol.
type transport struct {
	settings
	now       clock
	endpoints *endpoints
	// minTimeout is the shortest timeout of an attempt. Tests raise it, so that a slow machine causes no retry.
	minTimeout time.Duration
	// surveying is a lock whose wait a context can end. It guards agreed.
	surveying chan struct{}
	agreed    bool
}

// attemptTimeout leaves time to try other nodes before a lease with this TTL is lost.
func (t *transport) attemptTimeout(ttl time.Duration) time.Duration {
	return max(min(ttl/6, 2*time.Second), t.minTimeout)
}

// reply is a valid response.
type reply[R response] struct {
	body R
	// sentAt was read just before the attempt that got this response was sent.
	sentAt time.Duration
	// earlierUnknown reports whether an earlier attempt of the call may have taken effect.
	earlierUnknown bool
}

// attempt sends one unary request. If ctx has ended, the error says nothing about the endpoint.
func attempt[R response](
	ctx context.Context, t *transport, to *endpoint, method string, request any, timeout time.Duration,
) (reply[R], *Error) {
	limited, cancel := context.WithTimeoutCause(ctx, timeout, silence(timeout))
	defer cancel()
	// Another cluster would grant the request, or take its seen revision for a rollback.
	if acquire, ok := request.(acquireRequest); ok && !t.endpoints.isOwn(to) {
		started := time.Now()
		if failure := t.identify(limited, to, acquire.Domain, timeout); failure != nil {
			failure.OutcomeUnknown = false
			return reply[R]{}, failure
		}
		timeout = max(timeout-time.Since(started), time.Millisecond)
	}
	result := reply[R]{sentAt: t.now()}
	x := t.newExchange(limited, to)
	body, failure := x.post(method, "application/json", encode(request), timeout)
	if failure == nil {
		defer body.Close()
		data, err := io.ReadAll(io.LimitReader(body, maxMessageBytes))
		if err != nil {
			return result, x.broken(err)
		}
		failure = decode(x, data, &result.body)
	}
	return result, failure
}

// identify learns the cluster of an endpoint, with a read that a holder of the domain may make.
func (t *transport) identify(ctx context.Context, at *endpoint, domain string, timeout time.Duration) *Error {
	_, failure := attempt[getResponse](ctx, t, at, "Get", getRequest{domain, "FRESHNESS_LOCAL"}, timeout)
	return failure
}

// requireOneCluster compares the endpoints until they have agreed once. Clients that each picked one of two clusters
// would not exclude each other.
func (t *transport) requireOneCluster(ctx context.Context, domain string) error {
	select {
	case t.surveying <- struct{}{}:
		defer func() { <-t.surveying }()
	case <-ctx.Done():
		return contextError(ctx)
	}
	if t.agreed {
		return nil
	}
	var probes sync.WaitGroup
	for _, each := range t.endpoints.all {
		if !t.endpoints.isOwn(each) {
			probes.Add(1)
			go func() {
				defer probes.Done()
				t.identify(ctx, each, domain, min(max(surveyTimeout, t.minTimeout), t.callTimeout/4))
			}()
		}
	}
	probes.Wait()
	err := t.endpoints.conflict()
	t.agreed = err == nil && ctx.Err() == nil
	return err
}

func encode(request any) []byte {
	// The requests have only strings, numbers and collections of them, so encoding cannot fail.
	data, _ := json.Marshal(request)
	return data
}

// silence is the cause of a context whose request got no response in this time.
type silence time.Duration

func (s silence) Error() string {
	return fmt.Sprintf("no response within %v", time.Duration(s).Round(time.Millisecond))
}

// exchange is one HTTP request with its response. It reports each result to [endpoints].
type exchange struct {
	*transport
	ctx       context.Context
	to        *endpoint
	pool      *http.Transport
	connected atomic.Bool
}

func (t *transport) newExchange(ctx context.Context, to *endpoint) *exchange {
	return &exchange{transport: t, ctx: ctx, to: to, pool: to.pool.Load()}
}

// post returns the body of a response with status 200. A timeout of 0 tells the node that there is none.
func (x *exchange) post(method, contentType string, payload []byte, timeout time.Duration) (io.ReadCloser, *Error) {
	url := "http://"
	if x.tls != nil {
		url = "https://"
	}
	url += x.to.address + "/fencepost.v1.LeaseService/" + method
	ctx := httptrace.WithClientTrace(x.ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { x.connected.Store(true) },
	})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(payload))
	if err != nil {
		return nil, x.fail(unexpected("%v", err))
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Connect-Protocol-Version", "1")
	if timeout > 0 {
		request.Header.Set("Connect-Timeout-Ms", fmt.Sprint(toMillis(timeout)))
	}
	if x.bearer != nil {
		request.Header.Set("Authorization", "Bearer "+x.bearer.current())
	}
	// Unlike http.Client, RoundTrip follows no redirect, which could take the bearer token to another host.
	got, err := x.pool.RoundTrip(request)
	if err != nil {
		return nil, x.broken(err)
	}
	if got.StatusCode == http.StatusOK {
		return got.Body, nil
	}
	defer got.Body.Close()
	return nil, x.fail(statusError(got))
}

// decode parses a response message and checks its header.
func decode[R response](x *exchange, data []byte, into *R) *Error {
	if json.Unmarshal(data, into) != nil || (*into).responseHeader().NodeID == "" {
		return x.fail(unexpected("the response is not one of a Fencepost node"))
	}
	return x.endpoints.succeeded(x.to, (*into).responseHeader())
}

func (x *exchange) fail(failure *Error) *Error {
	failure.Message = x.to.address + ": " + failure.Message
	x.endpoints.failed(x.to, failure.Code)
	// Behind a load balancer, the idle connections may lead to the same silent or isolated node. Only a new connection
	// can reach another one.
	switch failure.Code {
	case CodeUnreachable, codeTimedOut, "NO_LEADER", "SHUTTING_DOWN", "TOO_MANY_HELD_CALLS", "NOT_FORMED", "NODE_BEHIND":
		if x.connected.Load() && x.to.pool.CompareAndSwap(x.pool, newPool(x.settings)) {
			x.pool.CloseIdleConnections()
		}
	}
	return failure
}

// broken reports an error of the network, a timeout or a cancellation.
func (x *exchange) broken(err error) *Error {
	failure := &Error{Code: CodeUnreachable, Retryable: true, OutcomeUnknown: x.connected.Load(), cause: err}
	if x.ctx.Err() != nil {
		var timedOut silence
		if !errors.As(context.Cause(x.ctx), &timedOut) {
			return failure
		}
		// The cause is not the context's error, which a caller would mistake for its own deadline.
		failure.cause = timedOut
	} else if mistake := x.diagnose(x.ctx, x.to.address, err); mistake != nil {
		failure.cause = mistake
		// Settings that have worked are not mistaken. The node may be in the middle of a change of its certificates.
		if x.endpoints.seenRevision() == 0 {
			failure.Code, failure.Retryable = CodeUnexpectedAnswer, false
		}
	}
	failure.Message = failure.cause.Error()
	return x.fail(failure)
}

func statusError(got *http.Response) *Error {
	data, _ := io.ReadAll(io.LimitReader(got.Body, maxMessageBytes))
	var body wireError
	if json.Unmarshal(data, &body) != nil {
		body.Message = string(data)
	}
	if failure := nodeError(body, got.Header); failure != nil {
		return failure
	}
	failure := unexpected("HTTP status %d, %.200q", got.StatusCode, strings.TrimSpace(body.Message))
	switch got.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout:
		// A proxy responds in this way while its node is down.
		failure.Code, failure.Retryable = CodeUnreachable, true
	default:
		failure.Message += ": check that this is a node's apiAddress (port 7401 by default)"
	}
	return failure
}

// nodeError returns the error that a node describes in headers or in the end of a stream, or nil if they have none.
func nodeError(body wireError, metadata http.Header) *Error {
	reason := metadata.Get("fencepost-reason")
	if reason == "" {
		return nil
	}
	delay, err := strconv.ParseUint(metadata.Get("retry-delay-ms"), 10, 32)
	revision, _ := strconv.ParseInt(metadata.Get("fencepost-revision"), 10, 64)
	return &Error{
		Code:           reason,
		Message:        body.Message,
		Retryable:      err == nil,
		OutcomeUnknown: metadata.Get("fencepost-outcome") != "not-done",
		retryDelay:     millis(delay).duration(),
		revision:       revision,
	}
}
