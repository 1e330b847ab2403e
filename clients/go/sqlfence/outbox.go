package sqlfence

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
)

// OutboxEntry is a message for the outbox, which needs PostgreSQL. `fencepost outbox run` delivers it after the commit.
type OutboxEntry struct {
	// Queue selects the dispatcher. It has 1 to 200 letters, digits and ._~:@+=- in segments separated by a slash.
	Queue string
	// Domain is the domain of one of the transaction's leases. Its messages are delivered in transaction order.
	Domain string
	// Payload is encoded by [json.Marshal], so a string becomes a JSON string. Use [json.RawMessage] for JSON text, and
	// [json.Number] for an exact decimal. It must not be nil or a plain []byte.
	Payload any
	// CancelIfSuperseded cancels the message if the domain accepts a higher token before a dispatcher claims it.
	CancelIfSuperseded bool
}

const enqueueQuery = "select fencing.enqueue($1::text, $2::text, $3::text, $4::boolean)"

// Enqueue adds a message in the transaction of [Guard.Fenced], and returns its id. The message is sent only if that
// transaction commits. The database rejects an invalid queue, and a domain that the transaction has not fenced. The error
// matches [ErrNotSetUp] if the schema is outdated.
func (g *Guard) Enqueue(ctx context.Context, tx *sql.Tx, entry OutboxEntry) (id string, err error) {
	return (*GuardOf[*sql.Tx])(g).Enqueue(ctx, tx, entry)
}

// Enqueue works like [Guard.Enqueue].
func (g *GuardOf[Tx]) Enqueue(ctx context.Context, tx Tx, entry OutboxEntry) (id string, err error) {
	statement, err := EnqueueStatement(entry)
	if err != nil {
		return "", err
	}
	return g.enqueue(ctx, tx, statement)
}

// EnqueueStatement returns the statement of [Guard.Enqueue], for [Guard.Write]. It fails if the payload has no JSON form.
func EnqueueStatement(entry OutboxEntry) (Statement, error) {
	switch entry.Payload.(type) {
	case nil, []byte:
		// These would be sent as null and as base64.
		return Statement{}, errors.New("sqlfence: the Payload is nil or a []byte: give a value, or JSON text as a json.RawMessage")
	}
	payload, err := json.Marshal(entry.Payload)
	if err != nil {
		return Statement{}, fmt.Errorf("sqlfence: the Payload has no JSON form: %w", err)
	}
	if raw, _ := entry.Payload.(json.RawMessage); raw == nil {
		if string(payload) == "null" || replacedBytes(entry.Payload, payload) {
			return Statement{}, errors.New("sqlfence: the Payload is nil, or has a string that is not UTF-8: correct the value")
		}
	}
	return Statement{
		SQL:  enqueueQuery,
		Args: []any{entry.Queue, entry.Domain, string(payload), entry.CancelIfSuperseded},
	}, nil
}

func (g *GuardOf[Tx]) enqueue(ctx context.Context, tx Tx, statement Statement) (id string, err error) {
	if g.dialect == nil || !g.dialect.hasOutbox() {
		return "", errors.New("sqlfence: the outbox needs PostgreSQL and a guard from Postgres, Pgx or Gorm: " +
			"on MySQL and MariaDB, insert the message into a table of your own")
	}
	err = g.dialect.queryRow(ctx, tx, statement).Scan(&id)
	return id, withSetupAdvice(err)
}

func querySQL(ctx context.Context, tx *sql.Tx, statement Statement) row {
	return tx.QueryRowContext(ctx, statement.SQL, statement.Args...)
}
