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

var everyone = zk.WorldACL(zk.PermAll)

func pathOf(name string) string { return "/" + strings.ReplaceAll(name, "/", "-") }

// openZooKeeper uses go-zookeeper, which stays with one random endpoint. A lock is one ephemeral node, and its token is
// the zxid of the create. The response carries that zxid. This library does not expose it, but others do, so the recipe
// adds no read for it.
func openZooKeeper(endpoints []string, secure *tls.Config) (recipe, error) {
	conn, events, err := connectZooKeeper(endpoints, secure, ttl, eagerHosts{zk.NewDNSHostProvider()})
	if err != nil {
		return recipe{}, err
	}
	// This call waits for the session.
	_, _, err = conn.Exists("/")
	create := func(name, value string) (releaseFunc, error) {
		path, err := conn.Create(pathOf(name), []byte(value), zk.FlagEphemeral, everyone)
		return func() error { return conn.Delete(path, -1) }, err
	}
	return recipe{
		acquire:     func(name string) (releaseFunc, error) { return create(name, holder) },
		acquireWith: create,
		// The client learns of the loss only when it reaches a server again.
		keep: func(name string, lost func()) error {
			_, err := create(name, holder)
			go func() {
				for event := range events {
					if event.State == zk.StateExpired {
						lost()
						return
					}
				}
			}()
			return err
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

// zooKeeperMember holds the lock of ZooKeeper's recipes, which is lost with its session.
func zooKeeperMember(c memberConfig) (member, error) {
	return member{hold: func(name string, started func()) error {
		conn, events, err := connectZooKeeper(c.endpoints, c.secure, c.ttl, zk.NewDNSHostProvider())
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := zk.NewLock(conn, pathOf(name), everyone).Lock(); err != nil {
			return err
		}
		started()
		for event := range events {
			if event.State == zk.StateExpired {
				break
			}
		}
		return nil
	}}, nil
}

func connectZooKeeper(
	endpoints []string, secure *tls.Config, ttl time.Duration, hosts zk.HostProvider,
) (*zk.Conn, <-chan zk.Event, error) {
	dial := net.DialTimeout
	if secure != nil {
		dial = func(network, address string, timeout time.Duration) (net.Conn, error) {
			return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, network, address, secure)
		}
	}
	quiet := zk.WithLogger(log.New(io.Discard, "", 0))
	return zk.Connect(endpoints, ttl, zk.WithHostProvider(hosts), zk.WithDialer(dial), quiet)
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
