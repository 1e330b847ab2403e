package sqlfence

import (
	"context"
	"encoding/json"
	"strconv"
	"time"
)

// dialect is the part of a guard that depends on the server and the library.
type dialect[Tx any] interface {
	// pool returns a comparable value that is equal for all guards of one pool.
	pool() any
	// begin starts a transaction, checks and locks the fence, and sets the time limits. The transaction is rolled back
	// when ctx ends.
	begin(ctx context.Context, request request) (Tx, *transaction, error)
	// exec runs a statement of Write, and returns its row count.
	exec(ctx context.Context, tx Tx, statement Statement) (int64, error)
	queryRow(ctx context.Context, tx Tx, statement Statement) row
	hasOutbox() bool
	// isContention reports whether the server aborted a transaction that may succeed if it is repeated.
	isContention(err error) bool
	isLockTimeout(err error) bool
	// isForbiddenWrite reports whether a read-only transaction tried to write.
	isForbiddenWrite(err error) bool
	// isReadOnly also covers a server that is read-only as a whole.
	isReadOnly(err error) bool
}

// transaction is a transaction whose token was accepted.
type transaction struct {
	// found has the token of each fence before the transaction, or 0.
	found []int64
	// database is equal for a database and its replicas.
	database string
	// onlyRaises says that the work must wait for the next transaction, whose snapshot follows the raise.
	onlyRaises bool
	// durable says that an early raise is durable, even if the work fails.
	durable bool
	// workLimit is the share of the limit that the client must enforce itself. It counts from started.
	workLimit time.Duration
	started   time.Time
	commit    func() error
	// release rolls the transaction back unless it has committed, and gives up its connection.
	release func()
	// retire makes release close a pool's connection. After a switchover, a connection to the standby stays healthy, so
	// the pool would lend it out for ever.
	retire func()
	// mayHaveCommitted asks the server after the release. It is nil if the server cannot tell.
	mayHaveCommitted func(context.Context) bool
	// flush makes an early raise durable after failed work, and reports whether it did. It is nil without such a raise.
	flush func(context.Context) bool
}

type row interface{ Scan(into ...any) error }

// startReport is the result of fencing.start and fencing_start.
type startReport struct {
	Status, Database, Transaction, Cancel string
	Fences                                []string
	Waited                                int64
	Durable                               bool
}

// start sends the first statement of Fenced, and applies its result.
func (t *transaction) start(r request, send func() row) (report startReport, err error) {
	sent := time.Now()
	var text []byte
	if err = send().Scan(&text); err != nil {
		return report, err
	}
	return t.apply(r, sent, text)
}

func (t *transaction) apply(r request, sent time.Time, text []byte) (report startReport, err error) {
	if err = json.Unmarshal(text, &report); err != nil {
		return report, err
	}
	t.found = make([]int64, len(report.Fences))
	for at, fence := range report.Fences {
		if t.found[at], err = strconv.ParseInt(fence, 10, 64); err != nil {
			return report, err
		}
	}
	t.database, t.onlyRaises, t.durable = report.Database, report.Status == "raised", report.Durable
	t.started, t.workLimit = sent.Add(time.Duration(report.Waited)*time.Millisecond), r.limit.Truncate(time.Millisecond)
	return report, r.rejection(report.Status, t.found...)
}
