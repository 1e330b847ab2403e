package redisfence

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
)

var lease = fencepost.LeaseInfo{Domain: "stock", Token: 7, Issuer: "fencepost:prod"}

func TestALostResponseIsNotSentAgain(t *testing.T) {
	sent := 0
	guard := NewCluster(func(context.Context, ...any) (any, error) {
		sent++
		return nil, io.EOF
	})
	if _, err := guard.Fenced(context.Background(), lease, Command{"INCR", "{stock}:a"}); err != io.EOF || sent != 1 {
		t.Fatalf("got %v after %d commands", err, sent)
	}
}

func TestEveryInvalidCommandIsNamed(t *testing.T) {
	_, err := New(nil).Fenced(context.Background(), lease, Command{}, Command{[]byte("flushdb")}, Command{"EXPIRE", "a", time.Second})
	for _, want := range []string{"1 of 3 has 0 parts", "2 of 3 (flushdb)", "3 of 3 is a time.Duration"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
