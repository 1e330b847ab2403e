package redisfence

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// warnOfSettings logs the settings that can lose fences. A server that hides its settings causes no warning.
func warnOfSettings(ctx context.Context, send Send) {
	var problems []string
	for _, rule := range []struct{ name, unsafePrefix, remedy string }{
		{"maxmemory-policy", "allkeys-", "noeviction"},
		{"appendonly", "no", "yes"},
		{"appendfsync", "", "always"},
		{"no-appendfsync-on-rewrite", "yes", "no"},
	} {
		reply, err := send(ctx, "config", "get", rule.name)
		if err != nil {
			break
		}
		if value := settingIn(reply, rule.name); value != "" && value != rule.remedy && strings.HasPrefix(value, rule.unsafePrefix) {
			problems = append(problems, fmt.Sprintf("%s is %s, so set it to %s", rule.name, value, rule.remedy))
		}
	}
	if problems != nil {
		slog.WarnContext(ctx, "redisfence: the server can lose fences: "+strings.Join(problems, "; "))
	}
}

// settingIn reads a reply of CONFIG GET, which is a map in RESP3 and a list in RESP2.
func settingIn(reply any, name string) string {
	switch reply := reply.(type) {
	case map[any]any:
		return text(reply[name])
	case map[string]any:
		return text(reply[name])
	}
	return text(item(reply, 1))
}
