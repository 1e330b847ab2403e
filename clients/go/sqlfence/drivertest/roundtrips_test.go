package drivertest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"fencepost.invalid/fencepost/sqlfence"
	"github.com/go-sql-driver/mysql"
	"github.com/lib/pq"
)

// counter dials connections and counts their writes. Both drivers await a response after each write.
type counter struct{ writes atomic.Int64 }

func (c *counter) Dial(network, address string) (net.Conn, error) {
	return c.DialTimeout(network, address, 0)
}

func (c *counter) DialTimeout(network, address string, timeout time.Duration) (net.Conn, error) {
	conn, err := net.DialTimeout(network, address, timeout)
	return countedConn{conn, c}, err
}

type countedConn struct {
	net.Conn
	counter *counter
}

func (c countedConn) Write(bytes []byte) (int, error) {
	c.counter.writes.Add(1)
	return c.Conn.Write(bytes)
}

// otherDriver hides lib/pq from the guard, which then sends parameters.
type otherDriver struct{ driver.Connector }

func (o otherDriver) Driver() driver.Driver { return struct{ driver.Driver }{o.Connector.Driver()} }

func TestRoundTrips(t *testing.T) {
	onEachServer(t, func(d *database) {
		var sent counter
		// An equal token is rejected unless literals and parameters give the same incarnation.
		lease := d.lease(1)
		lease.Incarnation = `o'ne \ $1 %d 鎖`
		expect := func(newGuard func(*sql.DB) *sqlfence.Guard, connector driver.Connector, want int64) {
			db := sql.OpenDB(connector)
			defer db.Close()
			d.guard = newGuard(db)
			d.is(d.run(lease, doNothing), nil)
			sent.writes.Store(0)
			d.is(d.run(lease, d.write("a")), nil)
			if got := sent.writes.Load(); got != want {
				d.Fatalf("%T: got %d round trips, want %d", connector, got, want)
			}
		}
		if d.Driver == "mysql" {
			config, err := mysql.ParseDSN(d.App)
			d.is(err, nil)
			config.DialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
				return sent.Dial(network, address)
			}
			connector, err := mysql.NewConnector(config)
			d.is(err, nil)
			expect(sqlfence.MySQL, connector, 6)
			return
		}
		connector, err := pq.NewConnector(d.App)
		d.is(err, nil)
		connector.Dialer(&sent)
		expect(sqlfence.Postgres, connector, 5)
		expect(sqlfence.Postgres, otherDriver{connector}, 6)
	})
}
