package fencepost

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"time"
)

// This file has the JSON form of the Connect protocol.

// wireError is an error of the Connect protocol.
type wireError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

func (s *settings) url(address, method string) string {
	scheme := "http://"
	if s.tls != nil {
		scheme = "https://"
	}
	return scheme + address + "/fencepost.v1.LeaseService/" + method
}

// bearerToken returns "" if the client has none.
func (s *settings) bearerToken() string {
	if s.bearerCallback != nil {
		return s.bearerCallback.latest()
	}
	if s.bearer == nil {
		return ""
	}
	return s.bearer.current()
}

// wasRotated reports whether the client has another token now.
func (s *settings) wasRotated(sent string) bool {
	if s.bearer != nil {
		s.bearer.expire()
	}
	return s.bearerToken() != sent
}

func authorize(request *http.Request, bearer string) {
	if bearer != "" {
		request.Header.Set("Authorization", "Bearer "+bearer)
	}
}

func encode(request any) []byte {
	// The requests have only strings, numbers and collections of them, so encoding cannot fail.
	data, _ := json.Marshal(request)
	return data
}

// post returns the body of a response with status 200. A timeout of 0 tells the node that there is none.
func (x *exchange) post(method, contentType string, payload []byte, timeout time.Duration) (io.ReadCloser, *Error) {
	ctx := httptrace.WithClientTrace(x.ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { x.connected.Store(true) },
	})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, x.url(x.to.address, method), bytes.NewReader(payload))
	if err != nil {
		return nil, x.fail(unexpected("%v", err))
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Connect-Protocol-Version", "1")
	if timeout > 0 {
		request.Header.Set("Connect-Timeout-Ms", fmt.Sprint(toMillis(timeout)))
	}
	authorize(request, x.sentBearer)
	// Unlike http.Client, RoundTrip follows no redirect, which could take the bearer token to another host.
	got, err := x.pool.RoundTrip(request)
	if err != nil {
		return nil, x.broken(err)
	}
	if got.StatusCode == http.StatusOK {
		return got.Body, nil
	}
	defer got.Body.Close()
	failure := statusError(got)
	failure.status = got.StatusCode
	return nil, x.fail(failure)
}

// openStream starts a server stream without a deadline.
func (x *exchange) openStream(method string, request any) (io.ReadCloser, *Error) {
	payload := encode(request)
	envelope := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(payload))), payload...)
	return x.post(method, "application/connect+json", envelope, 0)
}

// decode parses a response message and checks its header.
func decode[R response](x *exchange, data []byte) (*R, *Error) {
	var body *R
	if json.Unmarshal(data, &body) != nil {
		body = nil
	}
	return body, checkHeader(x, body)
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
		Retryable:      err == nil && metadata.Get("fencepost-permanent") != "true",
		OutcomeUnknown: metadata.Get("fencepost-outcome") != "not-done",
		retryDelay:     fromMillis(uint32(delay)),
		revision:       revision,
	}
}

// endOfStreamError returns the error in the last message of a stream, or nil if it has none.
func endOfStreamError(data []byte) *Error {
	var end struct {
		Error    wireError           `json:"error"`
		Metadata map[string][]string `json:"metadata"`
	}
	metadata := http.Header{}
	if json.Unmarshal(data, &end) == nil {
		for name, values := range end.Metadata {
			metadata[http.CanonicalHeaderKey(name)] = values
		}
	}
	return nodeError(end.Error, metadata)
}
