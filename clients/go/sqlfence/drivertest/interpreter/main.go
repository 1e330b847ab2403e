// Command interpreter runs the programs of test/guard/orms/README.md in GORM.
package main

import (
	"bufio"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

type command struct {
	Op, Isolation, Table string
	ID, Session          int
	Sessions             []session
	Lease                fencepost.LeaseInfo
	Actions              []action
}

type session struct{ TimeoutMs int }

type result struct {
	Seen         []int  `json:"seen"`
	Error        string `json:"error,omitempty"`
	IsGuardError bool   `json:"isGuardError"`
	HasFinished  bool   `json:"hasFinished"`
}

var levels = map[string]sql.IsolationLevel{
	"read committed":  sql.LevelReadCommitted,
	"repeatable read": sql.LevelRepeatableRead,
}

// program holds the last start command. Go has no sessions, so every call gives the guard the pool.
type program struct {
	command
	db *gorm.DB
}

func main() {
	address := "postgres://postgres@127.0.0.1:" + os.Args[len(os.Args)-1] + "/postgres?sslmode=disable"
	current := program{db: must(gorm.Open(postgres.Open(address), &gorm.Config{Logger: logger.Discard}))}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var next command
		must(0, json.Unmarshal(lines.Bytes(), &next))
		var response any = struct{}{}
		switch next.Op {
		case "start":
			current.command = next
		case "read":
			// GORM keeps nothing, so a read that meets a lost connection changes nothing either.
			current.db.Table(next.Table).Take(&account{ID: current.ID})
		case "call":
			response = current.call(next)
		}
		fmt.Println(string(must(json.Marshal(response))))
	}
}

func (p program) call(c command) result {
	guard := must(sqlfence.Gorm(p.db))
	guard.Isolation = levels[p.Isolation]
	lease := c.Lease
	lease.Issuer, lease.Incarnation, lease.TTL = "fencepost:test", "first", time.Minute
	w := &work{
		guard:    guard,
		lease:    lease,
		id:       p.ID,
		timeout:  time.Duration(p.Sessions[c.Session].TimeoutMs) * time.Millisecond,
		returned: make(chan struct{}),
	}
	err := guard.Fenced(context.Background(), lease, func(ctx context.Context, tx *gorm.DB) error {
		return w.run(ctx, tx, c.Actions)
	})
	close(w.returned)
	w.branches.Wait()
	if err != nil {
		w.result.Error = fmt.Sprintf("%T: %[1]v", err)
		_, w.result.IsGuardError = errors.AsType[*fencepost.GuardError](err)
	}
	return w.result
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
