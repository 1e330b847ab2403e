package redisfence

import (
	"context"
	"crypto/sha1"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

const (
	maxAttempts = 5
	// backoff is the pause before the second attempt, and then doubles. A driver reloads its map of the slots meanwhile.
	backoff = 50 * time.Millisecond
)

// slotMoving matches the replies of a cluster node that has not started the script.
var slotMoving = regexp.MustCompile(`^((MOVED|ASK) \d+ \S*:\d+|TRYAGAIN Multiple keys request during rehashing of slot)$`)

// evaluate runs a script at most once. The script prefixes those of its own errors that look like the server's.
func (g *Guard) evaluate(ctx context.Context, source string, keys, arguments []string) (any, error) {
	send := func(name, script string) (any, error) {
		command := []any{name, script, strconv.Itoa(len(keys))}
		for _, part := range slices.Concat(keys, arguments) {
			command = append(command, part)
		}
		return g.send(ctx, command...)
	}
	for attempt := 1; ; attempt++ {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		reply, err := send("evalsha", fmt.Sprintf("%x", sha1.Sum([]byte(source))))
		if err != nil && strings.HasPrefix(err.Error(), "NOSCRIPT ") {
			reply, err = send("eval", source)
		}
		if err == nil || !g.isCluster || !slotMoving.MatchString(err.Error()) {
			return reply, err
		}
		if attempt == maxAttempts {
			return nil, fences.Errorf(fencepost.CodeContention, "redisfence: the hash slot was moving during %d attempts, so the "+
				"work did not run: try again after a pause: %w", attempt, err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(backoff << (attempt - 1)):
		}
	}
}
