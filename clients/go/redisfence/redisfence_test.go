package redisfence

import (
	"cmp"
	"context"
	"errors"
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
	guard.Cache = true
	if _, err := guard.Fenced(context.Background(), lease, Command{"INCR", "{stock}:a"}); err != io.EOF || sent != 1 {
		t.Fatalf("got %v after %d commands", err, sent)
	}
}

// serverWith applies every script, and has safe settings apart from the given ones.
func serverWith(changes map[string]string) Send {
	safe := map[string]string{
		"maxmemory-policy": "volatile-lru", "appendonly": "yes", "appendfsync": "always", "no-appendfsync-on-rewrite": "no",
	}
	return func(_ context.Context, command ...any) (any, error) {
		if command[0] != "config" {
			return []any{"applied"}, nil
		}
		name := command[2].(string)
		return []any{name, cmp.Or(changes[name], safe[name])}, nil
	}
}

func expectUnsafe(t *testing.T, guard *Guard, message string) {
	t.Helper()
	_, err := guard.Fenced(t.Context(), lease)
	unsafe, ok := errors.AsType[*fencepost.GuardError](err)
	if !ok || unsafe.Code != fencepost.CodeUnsafeSetup || !strings.Contains(err.Error(), message) {
		t.Errorf("got %v, want %s", err, message)
	}
}

func TestEveryPrimaryMustHaveSafeSettings(t *testing.T) {
	changes := map[string]string{"maxmemory-policy": "allkeys-lru", "appendfsync": "everysec"}
	guard := NewCluster(serverWith(nil))
	expectUnsafe(t, guard, "Primaries")
	guard.Primaries = func(context.Context) ([]Send, error) { return []Send{serverWith(nil), serverWith(changes)}, nil }
	expectUnsafe(t, guard, "allkeys-lru, so set it to noeviction; appendfsync is everysec")
	clear(changes)
	if _, err := guard.Fenced(t.Context(), lease); err != nil {
		t.Error(err)
	}
}

func TestHiddenSettingsAreUnsafe(t *testing.T) {
	failing := func(err error) *Guard { return New(func(context.Context, ...any) (any, error) { return nil, err }) }
	expectUnsafe(t, failing(errors.New("ERR unknown command 'config'")), "hides appendonly")
	if _, err := failing(io.EOF).Fenced(t.Context(), lease); err != io.EOF {
		t.Errorf("got %v for a lost connection", err)
	}
}

func TestTheErrorTypesHaveACode(t *testing.T) {
	for code, err := range map[string]error{"FT003": &RejectedError{Reason: "issuer"}, "REDIS_COMMAND": &CommandError{}} {
		if found, ok := errors.AsType[*fencepost.GuardError](err); !ok || found.Code != code {
			t.Errorf("got %v, want %s", found, code)
		}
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
