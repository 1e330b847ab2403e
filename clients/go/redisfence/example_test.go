package redisfence_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/redisfence"
)

var (
	ctx   context.Context
	guard *redisfence.Guard
	lease *fencepost.Lease
)

func ExampleGuard_Fenced() {
	replies, err := guard.Fenced(ctx, lease, redisfence.Command{"DECR", "{stock}:a"})
	if errors.Is(err, redisfence.ErrStale) {
		fmt.Println("a newer holder has taken over, and no command ran")
		return
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(replies[0], "left")
}

// A script decides and writes in one atomic step.
func ExampleGuard_FencedScript() {
	const take = `if tonumber(redis.call('GET', KEYS[1])) < tonumber(ARGV[1]) then return redis.error_reply('sold out') end
		return redis.call('DECRBY', KEYS[1], ARGV[1])`
	left, err := guard.FencedScript(ctx, lease, take, []string{"{stock}:a"}, 2)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(left, "left")
}
