package main

import (
	"crypto/tls"
	"errors"
	"path"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// openEtcd uses etcd's own client, which sends its calls to all endpoints in turn. All locks of a client share one
// session lease, so a lock costs one transaction and one delete. That is less than concurrency.Mutex costs, which also
// reads a range. The token is the key's create revision.
func openEtcd(endpoints []string, secure *tls.Config) (recipe, error) {
	client, err := etcd.New(etcd.Config{
		Endpoints: endpoints,
		TLS:       secure,
		Logger:    zap.NewNop(),
		// By default, the client never leaves a silent member. These are the values of etcdctl.
		DialKeepAliveTime:    2 * time.Second,
		DialKeepAliveTimeout: 6 * time.Second,
	})
	if err != nil {
		return recipe{}, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(int(ttl.Seconds())))
	if err != nil {
		return recipe{}, err
	}
	// The locks of acquireWith have their own lease, so that they go on if the session is lost.
	long, err := client.Grant(ctx, int64(time.Hour.Seconds()))
	if err != nil {
		return recipe{}, err
	}
	lockWith := func(name, value string, lease etcd.LeaseID) (release releaseFunc, token int64, err error) {
		isFree := etcd.Compare(etcd.CreateRevision(name), "=", 0)
		created, err := client.Txn(ctx).If(isFree).Then(etcd.OpPut(name, value, etcd.WithLease(lease))).Commit()
		if err := expect(err == nil && created.Succeeded, err); err != nil {
			return nil, 0, err
		}
		return func() error {
			deleted, err := client.Delete(ctx, name)
			return expect(err == nil && deleted.Deleted == 1, err)
		}, created.Header.Revision, nil
	}
	lock := func(name string) (releaseFunc, int64, error) { return lockWith(name, holder, session.Lease()) }
	return recipe{
		acquire: func(name string) (releaseFunc, error) {
			release, _, err := lock(name)
			return release, err
		},
		acquireWith: func(name, filler string) (releaseFunc, error) {
			release, _, err := lockWith(name, filler, long.ID)
			return release, err
		},
		keep: func(name string, lost func()) error {
			_, _, err := lock(name)
			go func() {
				<-session.Done()
				lost()
			}()
			return err
		},
		job: func(db *pgxpool.Pool, name string) (releaseFunc, error) {
			release, token, err := lock(name)
			if err != nil {
				return nil, err
			}
			return release, checkedUpdate(db, name, token)
		},
		// A waiter's watch can start at a past revision, and etcd serves such watches only every 100 ms.
		queue: func(name string) (releaseFunc, error) {
			mutex := concurrency.NewMutex(session, name)
			return func() error { return mutex.Unlock(ctx) }, mutex.Lock(ctx)
		},
		close: func() error { return errors.Join(session.Close(), client.Close()) },
	}, nil
}

// lockEtcd waits for concurrency.Mutex, and tries again after an error. The client leaves a failed member as early as
// its options allow.
func lockEtcd(endpoints []string) error {
	// etcd advises this against a watch that is stuck on a partitioned member.
	ctx := etcd.WithRequireLeader(ctx)
	client, err := etcd.New(etcd.Config{
		Endpoints: endpoints,
		Logger:    zap.NewNop(),
		// A failed Lock deletes its key under the client's context.
		Context: ctx,
		// grpc-go allows no shorter interval, and etcd allows no pings on a connection without calls.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 100 * time.Millisecond,
	})
	if err != nil {
		return err
	}
	session, err := concurrency.NewSession(client)
	if err != nil {
		return err
	}
	for concurrency.NewMutex(session, "outage").Lock(ctx) != nil {
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

// etcdMember holds a concurrency.Mutex, which is lost with its session.
func etcdMember(c memberConfig) (member, error) {
	client, err := etcd.New(etcd.Config{Endpoints: c.endpoints, TLS: c.secure, Logger: zap.NewNop()})
	return member{
		hold: func(name string, started func()) error {
			session, err := concurrency.NewSession(client, concurrency.WithTTL(int(c.ttl.Seconds())))
			if err != nil {
				return err
			}
			defer session.Close()
			if err := concurrency.NewMutex(session, name).Lock(ctx); err != nil {
				return err
			}
			started()
			<-session.Done()
			return nil
		},
		watch: func(prefix string, started func(), granted func(string)) error {
			for response := range client.Watch(ctx, prefix, etcd.WithPrefix(), etcd.WithCreatedNotify()) {
				if err := response.Err(); err != nil {
					return err
				}
				if response.Created {
					started()
				}
				for _, event := range response.Events {
					// The key of a mutex is its name and the id of a session.
					if event.IsCreate() {
						granted(path.Dir(string(event.Kv.Key)))
					}
				}
			}
			return errors.New("the watch ended")
		},
	}, err
}
