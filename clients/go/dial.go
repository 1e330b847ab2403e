package fencepost

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

const (
	dialTimeout = 10 * time.Second
	// maxIdle lets the calls that take turns within [maxUnary] reuse their connections.
	maxIdle = 256
)

// A mismatch means that the endpoint speaks another protocol than the client.
type mismatch string

func (m mismatch) Error() string { return string(m) }

const (
	errGRPCPort      mismatch = "this is a gRPC port: use the node's apiAddress (port 7401 by default)"
	errTLSPort       mismatch = "this port needs TLS: use an https:// endpoint, or set CAFile or FENCEPOST_CA_FILE"
	errPlaintextPort mismatch = "this port does not use TLS: remove https:// and the TLS settings, or enable TLS on the node"
)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// newPool returns an empty pool of HTTP/1.1 connections. It ignores HTTP_PROXY and its relatives, as the other clients
// do. They are usually meant for traffic to the internet, and would put one more point of failure before every node.
func newPool(s settings, dial dialFunc) *http.Transport {
	return &http.Transport{
		DialContext:         dial,
		DialTLSContext:      dial,
		IdleConnTimeout:     times.HTTPIdle,
		MaxIdleConnsPerHost: maxIdle,
		DisableCompression:  true,
		// The reader of an idle connection would keep the bubble's time from advancing.
		DisableKeepAlives: s.inBubble,
	}
}

// dialInTurn skips one IP address of the name for each turn. Package net would always start at the first address, and
// stay there if that address accepts connections but never responds.
func (s settings) dialInTurn(ctx context.Context, address string, turn uint32) (conn net.Conn, err error) {
	host, port, _ := net.SplitHostPort(address)
	if turn == 0 || host == "" {
		return s.dial(ctx, host, address)
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	// A name server may change the order with each response.
	slices.Sort(ips)
	for offset := range ips {
		ip := ips[(turn+uint32(offset))%uint32(len(ips))]
		if conn, err = s.dial(ctx, host, net.JoinHostPort(ip, port)); !isDialError(err) {
			break
		}
	}
	return conn, err
}

// isDialError is false for a failed TLS handshake, whose error the next address would hide.
func isDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

func (s settings) dial(ctx context.Context, host, address string) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: dialTimeout}
	if s.noTCPKeepAlive {
		dialer.KeepAlive = -1
	}
	var conn net.Conn
	var err error
	if s.tls != nil {
		config := s.tls.current().Clone()
		config.ServerName = cmp.Or(config.ServerName, host)
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, "tcp", address)
	} else {
		if s.bearer != nil || s.bearerCallback != nil {
			dialer.Control = requireLoopback
		}
		conn, err = dialer.DialContext(ctx, "tcp", address)
	}
	if err != nil {
		return nil, explainHandshake(err)
	}
	return &sniffingConn{Conn: conn}, nil
}

// requireLoopback checks the resolved address, because a name such as localhost can resolve to any address.
func requireLoopback(_, address string, _ syscall.RawConn) error {
	if !isLoopback(address) {
		return errPlaintextBearer
	}
	return nil
}

func explainHandshake(err error) error {
	record, isNotTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case isNotTLS && record.RecordHeader[0] == firstByteOfHTTP2:
		return errGRPCPort
	case isNotTLS:
		return errPlaintextPort
	case isTLSAlert(err) && strings.Contains(err.Error(), "no application protocol"):
		return errGRPCPort
	}
	return err
}

func isUntrusted(err error) bool {
	_, ok := errors.AsType[*tls.CertificateVerificationError](err)
	return ok
}

// isTLSAlert reports whether the peer rejected the handshake. Package crypto/tls exports no type for that.
func isTLSAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

const (
	// firstByteOfHTTP2 is the high byte of the length of the SETTINGS frame with which an HTTP/2 server starts.
	firstByteOfHTTP2 = 0x00
	firstByteOfAlert = 0x15
)

// errClosedAtOnce means that a new connection ended before its first byte.
var errClosedAtOnce = errors.New("the connection was closed without a response")

// sniffingConn recognises other protocols by their first byte. Package net/http would report only a malformed response.
type sniffingConn struct {
	net.Conn
	started bool
}

func (c *sniffingConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	switch {
	case c.started:
	case n > 0 && buffer[0] == firstByteOfHTTP2:
		return 0, errGRPCPort
	case n > 0 && buffer[0] == firstByteOfAlert:
		return 0, errTLSPort
	case n > 0:
		c.started = true
	case err != nil:
		return 0, fmt.Errorf("%w: %w", errClosedAtOnce, err)
	}
	return n, err
}

// diagnose returns the mistake in the settings that explains a network error, or nil if a retry may help.
func (t *transport) diagnose(ctx context.Context, address string, err error) error {
	wrongPort, isWrongPort := errors.AsType[mismatch](err)
	switch {
	case isWrongPort:
		return wrongPort
	case errors.Is(err, errPlaintextBearer):
		return errPlaintextBearer
	case isUntrusted(err):
		return fmt.Errorf("%w: check CAFile, and the names in the node's certificate", err)
	case isTLSAlert(err):
		return fmt.Errorf("%w: check CertFile and KeyFile", err)
	case t.tls == nil && errors.Is(err, errClosedAtOnce) && t.endpoints.seenRevision() == 0 && speaksTLS(ctx, address):
		return errTLSPort
	}
	return nil
}

// speaksTLS starts a handshake. A TLS server may close a plaintext connection without a word, but so does a load
// balancer that has no node.
func speaksTLS(ctx context.Context, address string) bool {
	conn, err := (&tls.Dialer{}).DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil || isUntrusted(err) || isTLSAlert(err)
}
