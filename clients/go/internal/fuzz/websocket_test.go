package fuzz

import (
	"bytes"
	"crypto/sha1"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	gorilla "github.com/gorilla/websocket"

	"fencepost.invalid/fencepost/internal/websocket"
)

var keyHeader = regexp.MustCompile(`(?i)Sec-WebSocket-Key: (\S+)`)

// replay is a connection in memory. Its peer accepts the upgrade, sends the frames, and ignores all further writes.
type replay struct {
	net.Conn
	frames string
	from   io.Reader
}

func (r *replay) Write(data []byte) (int, error) {
	if r.from == nil {
		accept := sha1.Sum([]byte(string(keyHeader.FindSubmatch(data)[1]) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
		r.from = strings.NewReader("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
			"Sec-WebSocket-Accept: " + base64.StdEncoding.EncodeToString(accept[:]) + "\r\n\r\n" + r.frames)
	}
	return len(data), nil
}

func (r *replay) RoundTrip(*http.Request) (*http.Response, error) {
	r.from = strings.NewReader(r.frames)
	return &http.Response{StatusCode: http.StatusSwitchingProtocols, Header: http.Header{"Upgrade": {"websocket"}}, Body: r}, nil
}

func (r *replay) Read(into []byte) (int, error)  { return r.from.Read(into) }
func (*replay) SetDeadline(time.Time) error      { return nil }
func (*replay) SetWriteDeadline(time.Time) error { return nil }

// FuzzWebSocket requires the same messages as gorilla/websocket reads, and an error at the same message.
func FuzzWebSocket(f *testing.F) {
	f.Add("\x01\x03Hel\x89\x01p\x8a\x01q\x80\x02lo\x88\x00", uint16(9))
	f.Add("\x82\x7e\x01\x00"+strings.Repeat("x", 256), uint16(256))
	f.Add("\x82\x7f\x00\x00\x00\x00\x00\x00\x00\x01x", uint16(1))
	// Pings: in a full message, fragmented, and too long.
	f.Add("\x02\x01a\x89\x01p\x80\x00", uint16(1))
	f.Add("\x09\x00\x82\x00", uint16(1))
	f.Add("\x89\x7e\x00\x7e"+strings.Repeat("x", 126)+"\x82\x00", uint16(256))
	f.Fuzz(func(t *testing.T, frames string, limit uint16) {
		// For gorilla, 0 means no limit.
		limit = max(limit, 1)
		request, err := http.NewRequest(http.MethodGet, "http://node.invalid", nil)
		must(t, err)
		ours, err := websocket.Upgrade(&replay{frames: frames}, request)
		must(t, err)
		dialer := gorilla.Dialer{NetDial: func(_, _ string) (net.Conn, error) { return &replay{frames: frames}, nil }}
		theirs, _, err := dialer.Dial("ws://node.invalid", nil)
		must(t, err)
		theirs.SetReadLimit(int64(limit))
		for {
			got, isText, err := ours.Read(int(limit))
			kind, want, wantErr := theirs.ReadMessage()
			if err != nil && wantErr != nil {
				return
			}
			if err != nil || wantErr != nil || !bytes.Equal(got, want) || isText != (kind == gorilla.TextMessage) {
				t.Fatalf("got %q, text %v, %v; want %q, type %d, %v", got, isText, err, want, kind, wantErr)
			}
		}
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
