package main

import (
	"crypto/tls"
	"io"
	"log"
	"net"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

// openZooKeeper uses go-zookeeper, which stays with one random endpoint. A lock is one ephemeral node, and its token is
// the zxid of the create. The response carries that zxid. This library does not expose it, but others do, so the recipe
// adds no read for it.
func openZooKeeper(endpoints []string, secure *tls.Config) (recipe, error) {
	hosts := eagerHosts{zk.NewDNSHostProvider()}
	dial := net.DialTimeout
	if secure != nil {
		dial = func(network, address string, timeout time.Duration) (net.Conn, error) {
			return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, secure)
		}
	}
	quiet := zk.WithLogger(log.New(io.Discard, "", 0))
	conn, _, err := zk.Connect(endpoints, ttl, zk.WithHostProvider(hosts), zk.WithDialer(dial), quiet)
	if err != nil {
		return recipe{}, err
	}
	// This call waits for the session.
	_, _, err = conn.Exists("/")
	everyone := zk.WorldACL(zk.PermAll)
	pathOf := func(name string) string { return "/" + strings.ReplaceAll(name, "/", "-") }
	return recipe{
		acquire: func(name string) (releaseFunc, error) {
			path, err := conn.Create(pathOf(name), []byte(holder), zk.FlagEphemeral, everyone)
			return func() error { return conn.Delete(path, -1) }, err
		},
		// This is the lock of ZooKeeper's recipes and of Curator: each waiter watches the node before its own.
		queue: func(name string) (releaseFunc, error) {
			lock := zk.NewLock(conn, pathOf(name), everyone)
			return lock.Unlock, lock.Lock()
		},
		close: func() error {
			conn.Close()
			return nil
		},
	}, err
}

// eagerHosts shortens the delay between two connection attempts, which would add up to a second to a failover.
type eagerHosts struct{ zk.HostProvider }

func (h eagerHosts) Next() (string, bool) {
	server, triedAll := h.HostProvider.Next()
	if triedAll {
		time.Sleep(10 * time.Millisecond)
	}
	return server, false
}
