// Package websocket is the client side of RFC 6455, without extensions. The standard library has none.
package websocket

import (
	"bufio"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"
)

// The first two bytes of a frame (§5.2).
const (
	final          = 0x80
	control        = 0x8
	opContinuation = 0x0
	opText         = 0x1
	opBinary       = 0x2
	opClose        = 0x8
	opPing         = 0x9
	opPong         = 0xa

	masked = 0x80
	size16 = 126
	size64 = 127
)

const (
	maxHeaderBytes  = 14
	maxControlBytes = 125
	normalClosure   = 1000
	// closeTimeout limits the write of the close frame, because the peer may have stopped reading.
	closeTimeout = 100 * time.Millisecond
)

// Conn is an open WebSocket. Only one goroutine may read, but any may write or close.
type Conn struct {
	conn    io.WriteCloser
	from    *bufio.Reader
	message []byte
}

// Upgrade sends a GET request as the opening handshake.
//
// It does not compute Sec-WebSocket-Accept, because SHA-1 panics under GODEBUG=fips140=only. That value protects other
// services from the scripts in a browser, whereas the status 101 already shows that the server has switched.
func Upgrade(transport http.RoundTripper, request *http.Request) (*Conn, error) {
	var key [16]byte
	if _, err := rand.Read(key[:]); err != nil {
		return nil, err
	}
	// Under the canonical spelling, net/http would keep this request away from the idle connections of its pool.
	request.Header["connection"] = []string{"Upgrade"}
	request.Header.Set("Upgrade", "websocket")
	request.Header.Set("Sec-WebSocket-Version", "13")
	request.Header.Set("Sec-WebSocket-Key", base64.StdEncoding.EncodeToString(key[:]))
	got, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	// Only the body of a response with the status 101 is writable.
	conn, hasSwitched := got.Body.(io.ReadWriteCloser)
	if !hasSwitched || !strings.EqualFold(got.Header.Get("Upgrade"), "websocket") {
		got.Body.Close()
		return nil, fmt.Errorf("the upgrade got the HTTP status %d", got.StatusCode)
	}
	return &Conn{conn: conn, from: bufio.NewReader(conn)}, nil
}

// Read returns the next message, which is valid until the next call. It responds to pings. A close frame is [io.EOF].
func (c *Conn) Read(maxBytes int) (message []byte, isText bool, err error) {
	c.message = c.message[:0]
	for started := false; ; {
		before := len(c.message)
		first, err := c.appendFrame(maxBytes - before)
		if err != nil {
			return nil, false, err
		}
		switch op := first &^ final; {
		case op == opClose:
			return nil, false, io.EOF
		case op == opPing:
			// A write can block until the peer's own writes have been read. The next read notices a failure.
			go c.writeFrame(opPong, slices.Clone(c.message[before:]))
			fallthrough
		case op == opPong:
			c.message = c.message[:before]
			continue
		case !started && (op == opText || op == opBinary):
			started, isText = true, op == opText
		case !started || op != opContinuation:
			return nil, false, fmt.Errorf("a WebSocket frame has the unexpected type %#x", op)
		}
		if first&final != 0 {
			return c.message, isText, nil
		}
	}
}

// appendFrame adds the payload of the next frame to the message, and returns the frame's first byte.
func (c *Conn) appendFrame(maxBytes int) (first byte, err error) {
	head, err := c.readNumber(2)
	first, size := byte(head>>8), head&0xff
	switch {
	case size&masked != 0:
		err = errors.New("a WebSocket frame from the server is masked")
	case first&control != 0 && (first&final == 0 || size > maxControlBytes):
		err = errors.New("a WebSocket control frame is fragmented or too long")
	case first&control != 0:
		// A control frame is no part of the message that it interrupts (§5.5).
		maxBytes = maxControlBytes
	case size == size16:
		size, err = c.readNumber(2)
	case size == size64:
		size, err = c.readNumber(8)
	}
	if err != nil {
		return 0, err
	}
	if size > uint64(maxBytes) {
		return 0, fmt.Errorf("a WebSocket frame has %d bytes, but at most %d are allowed", size, maxBytes)
	}
	before := len(c.message)
	c.message = append(c.message, make([]byte, size)...)
	_, err = io.ReadFull(c.from, c.message[before:])
	return first, err
}

func (c *Conn) readNumber(bytes int) (number uint64, err error) {
	for range bytes {
		next, err := c.from.ReadByte()
		if err != nil {
			return 0, err
		}
		number = number<<8 | uint64(next)
	}
	return number, nil
}

// Write sends a binary message.
func (c *Conn) Write(message []byte) error { return c.writeFrame(opBinary, message) }

// writeFrame makes a single write, so concurrent frames do not mix.
func (c *Conn) writeFrame(op byte, payload []byte) error {
	frame := append(make([]byte, 0, maxHeaderBytes+len(payload)), final|op)
	switch size := len(payload); {
	case size < size16:
		frame = append(frame, masked|byte(size))
	case size <= math.MaxUint16:
		frame = binary.BigEndian.AppendUint16(append(frame, masked|size16), uint16(size))
	default:
		frame = binary.BigEndian.AppendUint64(append(frame, masked|size64), uint64(size))
	}
	// The mask must be unpredictable (§10.3). This generator is ChaCha8 with a seed from the system.
	var mask [4]byte
	binary.BigEndian.PutUint32(mask[:], mathrand.Uint32())
	frame = append(frame, mask[:]...)
	for at, each := range payload {
		frame = append(frame, each^mask[at%4])
	}
	_, err := c.conn.Write(frame)
	return err
}

// Close sends a close frame if it can, and closes the connection without waiting for the peer's.
func (c *Conn) Close() {
	limit := time.AfterFunc(closeTimeout, func() { _ = c.conn.Close() })
	defer limit.Stop()
	_ = c.writeFrame(opClose, binary.BigEndian.AppendUint16(nil, normalClosure))
	_ = c.conn.Close()
}
