package websocket

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
)

func reading(frames string) *Conn { return &Conn{from: bufio.NewReader(strings.NewReader(frames))} }

func TestAPingBetweenFragmentsGetsItsPong(t *testing.T) {
	long := strings.Repeat("x", 256)
	c := reading("\x01\x03Hel" + "\x89\x01p" + "\x8a\x01q" + "\x80\x02lo" + "\x82\x7e\x01\x00" + long)
	var peer net.Conn
	c.conn, peer = net.Pipe()
	for _, want := range []string{"Hello", long} {
		if got, isText, err := c.Read(256); string(got) != want || isText != (want == "Hello") {
			t.Fatalf("got %q, %v, %v; want %q", got, isText, err, want)
		}
	}
	var pong [7]byte
	if _, err := io.ReadFull(peer, pong[:]); err != nil || string(pong[:2]) != "\x8a\x81" || pong[2]^pong[6] != 'p' {
		t.Fatalf("got %x, %v", pong, err)
	}
}

func TestABadFrameIsAnError(t *testing.T) {
	for name, frames := range map[string]string{
		"a close":                  "\x88\x00\x82\x00",
		"a truncated frame":        "\x82\x02a",
		"a mask":                   "\x82\x80\x00\x00\x00\x00",
		"an extension":             "\xc2\x00",
		"a lone continuation":      "\x80\x00",
		"a message within one":     "\x02\x00\x82\x00",
		"a huge frame":             "\x82\x7f\xff\xff\xff\xff\xff\xff\xff\xff",
		"fragments over the limit": "\x02\x03abc\x80\x03def",
	} {
		if got, _, err := reading(frames).Read(5); err == nil {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
