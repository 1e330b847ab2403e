package redisfence

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

const optOut = "if this Redis is a cache, whose fences may be lost, set the guard's field Cache"

// rule says that a setting is unsafe if it has the prefix, unless it equals the remedy.
type rule struct{ name, unsafePrefix, remedy string }

var rules = []rule{
	{name: "maxmemory-policy", unsafePrefix: "allkeys-", remedy: "noeviction"},
	{name: "appendonly", remedy: "yes"},
	{name: "appendfsync", remedy: "always"},
	{name: "no-appendfsync-on-rewrite", remedy: "no"},
}

// requireSafeSettings fails unless every primary keeps its fences. It remembers only a success, so a corrected server
// needs no new guard.
func (g *Guard) requireSafeSettings(ctx context.Context) error {
	if g.Cache || g.verified.Load() {
		return nil
	}
	primaries, err := g.primaries(ctx)
	if err != nil {
		return err
	}
	var problems []string
	for _, primary := range primaries {
		for _, rule := range rules {
			problem, err := rule.problemOn(ctx, primary)
			if err != nil {
				return err
			}
			if problem != "" && !slices.Contains(problems, problem) {
				problems = append(problems, problem)
			}
		}
	}
	if problems != nil {
		return fences.Errorf(fencepost.CodeUnsafeSetup, "redisfence: the server may lose fences, and then accept a stale "+
			"holder: %s; %s", strings.Join(problems, "; "), optOut)
	}
	g.verified.Store(true)
	return nil
}

func (g *Guard) primaries(ctx context.Context) (primaries []Send, err error) {
	if !g.isCluster {
		return []Send{g.send}, nil
	}
	if g.Primaries != nil {
		primaries, err = g.Primaries(ctx)
	}
	if err == nil && len(primaries) == 0 {
		err = fences.Errorf(fencepost.CodeUnsafeSetup, "redisfence: the guard knows no primary of the cluster, so it cannot "+
			"verify their settings: let its field Primaries return them; %s", optOut)
	}
	return primaries, err
}

// problemOn returns "" if the server's setting is safe.
func (r rule) problemOn(ctx context.Context, send Send) (string, error) {
	reply, err := send(ctx, "config", "get", r.name)
	if err != nil && !isRefusal(err) {
		return "", err
	}
	switch value := settingIn(reply, r.name); {
	case value == "":
		return fmt.Sprintf("it hides %s, so allow CONFIG GET", r.name), nil
	case value != r.remedy && strings.HasPrefix(value, r.unsafePrefix):
		return fmt.Sprintf("%s is %s, so set it to %s", r.name, value, r.remedy), nil
	}
	return "", nil
}

// isRefusal tells a disabled or forbidden command from a failure of the connection.
func isRefusal(err error) bool {
	return strings.HasPrefix(err.Error(), "ERR ") || strings.HasPrefix(err.Error(), "NOPERM ")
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
