package main

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

// The keys are the lock, the token counter and the queue. The arguments are the owner and the TTL.
const (
	luaTake    = `if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return redis.call('INCR', KEYS[2]) end `
	luaIfOwner = `if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end `
)

var (
	take        = redis.NewScript(luaTake + `return 0`)
	free        = redis.NewScript(luaIfOwner + `return redis.call('DEL', KEYS[1])`)
	takeOrQueue = redis.NewScript(luaTake + `redis.call('RPUSH', KEYS[3], ARGV[1]) return 0`)
	handOff     = redis.NewScript(luaIfOwner + `
		local waiter = redis.call('LPOP', KEYS[3])
		if not waiter then return redis.call('DEL', KEYS[1]) end
		redis.call('SET', KEYS[1], waiter, 'PX', ARGV[2])
		return redis.call('PUBLISH', 'granted', waiter .. ' ' .. redis.call('INCR', KEYS[2]))`)
)

// openRedis uses go-redis with automatic pipelining, so concurrent calls share a write and an fsync. One script sets
// the key and increments the token, and another compares and deletes.
func openRedis(endpoints []string, secure *tls.Config) (recipe, error) {
	client := redis.NewClient(&redis.Options{Addr: endpoints[0], TLSConfig: secure})
	pipeline, err := client.AutoPipeline()
	if err != nil {
		return recipe{}, err
	}
	run := func(script *redis.Script, owner string, keys ...string) (hadEffect bool, err error) {
		return script.Run(ctx, pipeline, keys, owner, ttl.Milliseconds()).Bool()
	}
	subscription := client.Subscribe(ctx, "granted")
	if _, err := subscription.Receive(ctx); err != nil {
		return recipe{}, err
	}
	var grants signals
	go func() {
		for grant := range subscription.Channel() {
			owner, _, _ := strings.Cut(grant.Payload, " ")
			close(grants.of(owner))
		}
	}()
	return recipe{
		acquire: func(name string) (releaseFunc, error) {
			owner := rand.Text()
			return func() error { return expect(run(free, owner, name)) }, expect(run(take, owner, name, "token"))
		},
		// Like the fair lock of Redisson, this keeps the waiters in a list and wakes the next one with a message.
		queue: func(name string) (releaseFunc, error) {
			owner, keys := rand.Text(), []string{name, "token", name + "/queue"}
			granted, err := run(takeOrQueue, owner, keys...)
			if err == nil && !granted {
				<-grants.of(owner)
			}
			return func() error { return expect(run(handOff, owner, keys...)) }, err
		},
		close: func() error { return errors.Join(subscription.Close(), client.Close()) },
	}, nil
}

// signals has a channel for each name. Either side may create it, because a signal can arrive before its waiter.
type signals struct{ channels sync.Map }

func (s *signals) of(name string) chan struct{} {
	channel, _ := s.channels.LoadOrStore(name, make(chan struct{}))
	return channel.(chan struct{})
}
