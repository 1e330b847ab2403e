package fencepost

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

var bearerInText = regexp.MustCompile(`fpbt_[\w-]{16,}|` + jwtStart + `(\.[\w-]*)?`)

// tokenCallback gets bearer tokens from [Config.BearerTokenCallback]. Only calls prompt a refresh, so an idle client
// asks for no token. docs/operations/access.md has the rules, which all four clients share.
type tokenCallback struct {
	fetch func(context.Context) (string, error)
	// connected ends when the client has closed.
	connected context.Context

	mu    sync.Mutex
	token string
	// arrived is closed and replaced at each new token.
	arrived         chan struct{}
	running, denied bool
	problem         string
	pause           time.Duration
	// expiresAt is zero if the expiry is unknown.
	expiresAt, refreshAt, pausedUntil, finalUntil time.Time
}

// await starts the callback if that is due. Without a usable token, it waits for half of an attempt's timeout. A client
// without a callback has a nil receiver.
func (c *tokenCallback) await(ctx context.Context, timeout time.Duration) *Error {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	now, usable, arrived := time.Now(), c.isUsable(), c.arrived
	if due := !usable || c.denied || now.After(c.refreshAt); due && !c.running && now.After(c.pausedUntil) {
		c.running = true
		go c.run()
	}
	c.mu.Unlock()
	if usable {
		return nil
	}
	select {
	case <-arrived:
		return nil
	case <-time.After(timeout / 2):
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return &Error{Code: CodeUnreachable, Retryable: true, Message: cmp.Or(c.problem, "the source of bearer tokens has not returned yet")}
}

// latest returns the last token, even if it has expired.
func (c *tokenCallback) latest() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token
}

// replace records that a node has denied a token, and reports whether a retry may get another one.
func (c *tokenCallback) replace(sent string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sent != c.token || !c.isUsable() {
		return true
	}
	c.denied = time.Now().After(c.finalUntil)
	return c.denied
}

// isUsable needs the mutex.
func (c *tokenCallback) isUsable() bool {
	return c.token != "" && (c.expiresAt.IsZero() || time.Now().Before(c.expiresAt))
}

// run does not rely on the callback to observe its context.
func (c *tokenCallback) run() {
	abandoned := fmt.Errorf("it has not returned within %v", times.BearerCallback)
	ctx, cancel := context.WithTimeoutCause(c.connected, times.BearerCallback, abandoned)
	defer cancel()
	tokens, failures := make(chan string, 1), make(chan error, 1)
	go func() {
		token, err := c.fetch(ctx)
		if token = strings.TrimSpace(token); err == nil && bearerForm.MatchString(token) {
			tokens <- token
		} else {
			failures <- cmp.Or(err, errors.New("its result must be only "+aBearerToken))
		}
	}()
	select {
	case token := <-tokens:
		c.accept(token)
	case err := <-failures:
		c.fail(err)
	case <-ctx.Done():
		c.fail(context.Cause(ctx))
	}
}

func (c *tokenCallback) accept(token string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, lifetime := time.Now(), times.BearerLifetime
	c.expiresAt, c.finalUntil = time.Time{}, time.Time{}
	// This machine's clock may be wrong, so the nodes decide about a token that seems to have expired already.
	if expiry := expiryOf(token); expiry.After(now) {
		c.expiresAt, lifetime = expiry, expiry.Sub(now)
	}
	if c.denied {
		c.finalUntil = now.Add(times.FinalDenial)
	}
	aboutHalf := lifetime/5*2 + jitter(lifetime/5)
	c.refreshAt = now.Add(aboutHalf)
	c.pausedUntil = now.Add(times.BearerPause)
	c.token, c.problem, c.pause = token, "", 0
	c.running, c.denied = false, false
	close(c.arrived)
	c.arrived = make(chan struct{})
}

func (c *tokenCallback) fail(err error) {
	problem := "the source of bearer tokens failed: " + bearerInText.ReplaceAllString(err.Error(), "***")
	c.mu.Lock()
	isFirst := c.problem == ""
	c.pause = min(max(2*c.pause, times.BearerPause), times.MaxBearerPause)
	c.running, c.problem = false, problem
	c.pausedUntil = time.Now().Add(c.pause + jitter(c.pause/2))
	c.mu.Unlock()
	if isFirst && c.connected.Err() == nil {
		slog.Warn("fencepost: " + problem)
	}
}

// expiryOf returns the unverified expiry of a JSON Web Token, or a time in the past if the token shows none.
func expiryOf(token string) time.Time {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	var claims struct{ Exp float64 }
	if data, err := base64.RawURLEncoding.DecodeString(encoded); err != nil || json.Unmarshal(data, &claims) != nil {
		return time.Time{}
	}
	return time.Unix(int64(claims.Exp), 0)
}
