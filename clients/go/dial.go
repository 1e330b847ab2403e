package fencepost

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// This file sets up the connection of a link, and explains why that has failed.

// A mismatch means that the endpoint speaks another protocol than the client.
type mismatch string

func (m mismatch) Error() string { return string(m) }

const (
	errAPIPort mismatch = "this port speaks HTTP/1.1, as a node's apiAddress does, but the client needs gRPC: " +
		"use the node's clientAddress (port 7101 by default), or a proxy that forwards HTTP/2 to it"
	errTLSPort       mismatch = "this port needs TLS: use an https:// endpoint, or set CAFile or FENCEPOST_CA_FILE"
	errPlaintextPort mismatch = "this port does not use TLS: remove https:// and the TLS settings, or enable TLS on the node"
)

// dialer opens the connections of one link, and records their errors there.
type dialer struct {
	*transport
	link *link
	// noTCPKeepAlive is true for a lifeline, which the kernel must not close during a partition.
	noTCPKeepAlive bool
}

// record returns its argument.
func (d *dialer) record(err error) error {
	if err == nil {
		d.link.setupErr.Store(nil)
		d.link.dialledAt.Store(int64(d.endpoints.now()))
	} else {
		d.link.setupErr.Store(&err)
	}
	return err
}

// dialInTurn skips one IP address of the name for each turn. Package net would always start at the first address, and
// stay there if that address accepts connections but never responds.
func (d *dialer) dialInTurn(ctx context.Context, address string) (conn net.Conn, err error) {
	if d.link.turn == 0 {
		conn, err = d.dial(ctx, address)
		return conn, d.record(err)
	}
	host, port, _ := net.SplitHostPort(address)
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	// A name server may change the order with each response.
	slices.Sort(ips)
	for offset := range ips {
		ip := ips[(d.link.turn+uint32(offset))%uint32(len(ips))]
		if conn, err = d.dial(ctx, net.JoinHostPort(ip, port)); err == nil {
			break
		}
	}
	return conn, d.record(err)
}

func (d *dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	// Package net divides this time among the name's IP addresses.
	tcp := &net.Dialer{Timeout: d.link.handshakeLimit()}
	if d.noTCPKeepAlive {
		tcp.KeepAlive = -1
	}
	if d.tls == nil && (d.bearer != nil || d.bearerCallback != nil) {
		tcp.Control = requireLoopback
	}
	return tcp.DialContext(ctx, "tcp", address)
}

// requireLoopback checks the resolved address, because a name such as localhost can resolve to any address.
func requireLoopback(_, address string, _ syscall.RawConn) error {
	if !isLoopback(address) {
		return errPlaintextBearer
	}
	return nil
}

func (d *dialer) credentials() credentials.TransportCredentials {
	if d.tls == nil {
		return handshaker{insecure.NewCredentials(), d}
	}
	return handshaker{credentials.NewTLS(d.tls.latest()), d}
}

// handshaker reads the TLS files for each connection, because gRPC reconnects by itself after a GOAWAY.
type handshaker struct {
	credentials.TransportCredentials
	dialer *dialer
}

func (h handshaker) Clone() credentials.TransportCredentials { return h }

func (h handshaker) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	security, lacksHTTP2 := h.TransportCredentials, false
	if h.dialer.tls != nil {
		config := h.dialer.tls.current().Clone()
		verify := config.VerifyConnection
		config.VerifyConnection = func(state tls.ConnectionState) error {
			if verify != nil {
				if err := verify(state); err != nil {
					return err
				}
			}
			lacksHTTP2 = state.NegotiatedProtocol == ""
			return nil
		}
		security = credentials.NewTLS(config)
	}
	conn, info, err := security.ClientHandshake(ctx, authority, raw)
	switch {
	case err == nil:
		return &sniffingConn{Conn: conn, dialer: h.dialer}, info, nil
	case lacksHTTP2:
		err = errAPIPort
	}
	return nil, nil, h.dialer.record(explainHandshake(err))
}

func explainHandshake(err error) error {
	record, isNotTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case isNotTLS && record.RecordHeader[0] == firstByteOfHTTP1:
		return errAPIPort
	case isNotTLS:
		return errPlaintextPort
	case isTLSAlert(err) && strings.Contains(err.Error(), "no application protocol"):
		return errAPIPort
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
	// firstByteOfHTTP1 starts the status line with which an HTTP/1.1 server rejects another protocol.
	firstByteOfHTTP1 = 'H'
	firstByteOfAlert = 0x15
)

// errClosedAtOnce means that a new connection ended before its first byte.
var errClosedAtOnce = errors.New("the connection was closed without a response")

// sniffingConn recognises other protocols by their first byte. gRPC would report only a malformed frame.
type sniffingConn struct {
	net.Conn
	dialer  *dialer
	started bool
}

func (c *sniffingConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	switch {
	case c.started:
	case n > 0 && buffer[0] == firstByteOfHTTP1:
		return 0, c.dialer.record(errAPIPort)
	case n > 0 && buffer[0] == firstByteOfAlert:
		return 0, c.dialer.record(errTLSPort)
	case n > 0:
		c.started = true
	case err != nil:
		return 0, c.dialer.record(fmt.Errorf("%w: %w", errClosedAtOnce, err))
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
