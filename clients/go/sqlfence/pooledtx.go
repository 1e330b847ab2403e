package sqlfence

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
)

// pooledTx is a PostgreSQL transaction of database/sql with its connection, which DB.BeginTx would hide.
type pooledTx struct {
	conn    *sql.Conn
	tx      *sql.Tx
	retired bool
}

// beginPooled skips broken connections, as DB.BeginTx does. After a restart of the server, every open one is broken.
func beginPooled(ctx context.Context, db *sql.DB, isolation sql.IsolationLevel) (*pooledTx, error) {
	for retries := db.Stats().OpenConnections + 1; ; retries-- {
		conn, err := db.Conn(ctx)
		if err != nil {
			return nil, err
		}
		tx, err := conn.BeginTx(ctx, &sql.TxOptions{Isolation: isolation})
		if err == nil {
			return &pooledTx{conn: conn, tx: tx}, nil
		}
		// A standby supports neither the level serializable, nor the READ WRITE with which lib/pq begins.
		if sqlState(err) == featureNotSupported {
			discard(conn)
		}
		conn.Close()
		if retries == 0 || !errors.Is(err, driver.ErrBadConn) {
			return nil, err
		}
	}
}

func (p *pooledTx) release() {
	// A rollback fails only if the transaction has ended or its connection is broken, which also ends it.
	if err := p.tx.Rollback(); err == nil && p.retired {
		discard(p.conn)
	}
	p.conn.Close()
}
