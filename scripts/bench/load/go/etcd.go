package main

import (
	"crypto/rand"
	"errors"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

const etcdQueues = "queues/"

// openEtcd uses etcd's own client, which sends its calls to all endpoints in turn. All locks of a client share one
// session lease, so a lock costs one transaction and one delete. That is less than concurrency.Mutex costs, which also
// reads a range. The token is the key's create revision.
func openEtcd(endpoints []string) (recipe, error) {
	client, err := etcd.New(etcd.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	if err != nil {
		return recipe{}, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithTTL(int(ttl.Seconds())))
	if err != nil {
		return recipe{}, err
	}
	locks := &etcdLocks{client: client, lease: session.Lease()}
	return recipe{locks.acquire, locks.queue, func() error { return errors.Join(session.Close(), client.Close()) }}, nil
}

// lockEtcd waits for concurrency.Mutex with default options, and tries again after an error.
func lockEtcd(endpoints []string) error {
	client, err := etcd.New(etcd.Config{Endpoints: endpoints, Logger: zap.NewNop()})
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

type etcdLocks struct {
	client    *etcd.Client
	lease     etcd.LeaseID
	watching  sync.Once
	deletions signals
}

func (l *etcdLocks) acquire(name string) (releaseFunc, error) {
	_, err := l.create(name)
	return l.releaseOf(name), err
}

// queue is the algorithm of concurrency.Mutex: each waiter waits for the key before its own.
func (l *etcdLocks) queue(name string) (releaseFunc, error) {
	l.watching.Do(l.watchDeletions)
	prefix := etcdQueues + name + "/"
	key := prefix + rand.Text()
	created, err := l.create(key, etcd.OpGet(prefix, etcd.WithFirstCreate()...))
	if err != nil {
		return nil, err
	}
	token := created.Header.Revision
	if created.Responses[1].GetResponseRange().Kvs[0].CreateRevision == token {
		return l.releaseOf(key), nil
	}
	for {
		earlier, err := l.client.Get(ctx, prefix, append(etcd.WithLastCreate(), etcd.WithMaxCreateRev(token-1))...)
		if err != nil || len(earlier.Kvs) == 0 {
			return l.releaseOf(key), err
		}
		<-l.deletions.of(string(earlier.Kvs[0].Key))
	}
}

// watchDeletions opens one watch for all waiters. The watch per waiter of concurrency.Mutex starts at a past revision,
// and etcd serves such watches only every 100 ms.
func (l *etcdLocks) watchDeletions() {
	responses := l.client.Watch(ctx, etcdQueues, etcd.WithPrefix(), etcd.WithFilterPut(), etcd.WithCreatedNotify())
	<-responses
	go func() {
		for response := range responses {
			for _, event := range response.Events {
				close(l.deletions.of(string(event.Kv.Key)))
			}
		}
	}()
}

func (l *etcdLocks) create(key string, reads ...etcd.Op) (*etcd.TxnResponse, error) {
	isFree := etcd.Compare(etcd.CreateRevision(key), "=", 0)
	operations := append([]etcd.Op{etcd.OpPut(key, holder, etcd.WithLease(l.lease))}, reads...)
	response, err := l.client.Txn(ctx).If(isFree).Then(operations...).Commit()
	return response, expect(err == nil && response.Succeeded, err)
}

func (l *etcdLocks) releaseOf(key string) releaseFunc {
	return func() error {
		response, err := l.client.Delete(ctx, key)
		return expect(err == nil && response.Deleted == 1, err)
	}
}
