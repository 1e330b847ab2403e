package redisfence

import (
	"context"
	"fmt"
	"reflect"
	"sync"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// These types describe go-redis by its methods, so that the module need not require it.
type (
	goRedisCmd             interface{ Result() (any, error) }
	goRedisClient[Cmd any] interface {
		Do(context.Context, ...any) Cmd
	}
)

// GoRedis returns a guard for a *redis.Client or a *redis.ClusterClient of go-redis 9. The rules of [NewCluster] apply to
// the latter.
//
// By default, go-redis sends a command again after a lost response, which would run the work twice. GoRedis therefore
// fails unless the client's options have MaxRetries: -1, and on a cluster MaxRedirects: -1. The guard itself repeats an
// operation that a node has redirected.
func GoRedis[Cmd goRedisCmd](client goRedisClient[Cmd]) (*Guard, error) {
	var options reflect.Value
	var kind string
	// The interface redis.UniversalClient lacks this method.
	if method := reflect.ValueOf(client).MethodByName("Options"); method.IsValid() {
		options = reflect.Indirect(method.Call(nil)[0])
		kind = options.Type().String()
	}
	isCluster := kind == "redis.ClusterOptions"
	// A Ring moves keys to another server without their fences.
	if !isCluster && kind != "redis.Options" {
		return nil, fmt.Errorf("redisfence: the client is a %T, but must be a *redis.Client or a *redis.ClusterClient", client)
	}
	for _, name := range []string{"MaxRetries", "MaxRedirects"} {
		if field := options.FieldByName(name); field.IsValid() && field.Int() > 0 {
			return nil, fences.Errorf(fencepost.CodeUnsafeSetup, "redisfence: the client's %s is %d, so it would run the work "+
				"again after a lost response: give the guard a client with %[1]s: -1", name, field.Int())
		}
	}
	if !isCluster {
		return New(sendThrough(client)), nil
	}
	guard := NewCluster(sendThrough(client))
	guard.Primaries = func(ctx context.Context) ([]Send, error) { return primariesOf(ctx, client) }
	return guard, nil
}

func sendThrough[Cmd goRedisCmd](client goRedisClient[Cmd]) Send {
	return func(ctx context.Context, command ...any) (any, error) { return client.Do(ctx, command...).Result() }
}

// primariesOf calls ForEachMaster, which visits the nodes concurrently. Its signature names a type of go-redis.
func primariesOf[Cmd goRedisCmd](ctx context.Context, cluster goRedisClient[Cmd]) (primaries []Send, err error) {
	var mu sync.Mutex
	forEach := reflect.ValueOf(cluster).MethodByName("ForEachMaster")
	if !forEach.IsValid() {
		return nil, nil
	}
	visit := reflect.MakeFunc(forEach.Type().In(1), func(arguments []reflect.Value) []reflect.Value {
		mu.Lock()
		defer mu.Unlock()
		primaries = append(primaries, sendThrough(arguments[1].Interface().(goRedisClient[Cmd])))
		return []reflect.Value{reflect.Zero(reflect.TypeFor[error]())}
	})
	err, _ = forEach.Call([]reflect.Value{reflect.ValueOf(ctx), visit})[0].Interface().(error)
	return primaries, err
}
