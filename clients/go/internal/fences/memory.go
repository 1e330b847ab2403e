// Package fences has what the SQL and Redis guards share.
package fences

import (
	"container/list"
	"sync"

	"fencepost.invalid/fencepost"
)

const capacity = 10_000

// Memory holds the highest committed token of the most recently used fences, so that a guard notices a lost raise. A
// store is any comparable value that stands for one database. The zero Memory is empty, and safe for concurrent use.
type Memory struct {
	mu      sync.Mutex
	entries map[key]*list.Element
	// order starts with the least recently used entry.
	order list.List
}

type key struct {
	store          any
	issuer, domain string
}

type entry struct {
	key   key
	token int64
}

// Reached returns the token that the lease's fence must have reached, or 0. A lease with a higher token has read nothing
// yet, so an earlier loss cannot harm it.
func (m *Memory) Reached(store any, lease fencepost.LeaseInfo) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	if element := m.entries[key{store: store, issuer: lease.Issuer, domain: lease.Domain}]; element != nil {
		if token := element.Value.(entry).token; token >= lease.Token {
			return token
		}
	}
	return 0
}

// Remember records that the store has committed the lease's token.
func (m *Memory) Remember(store any, lease fencepost.LeaseInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.entries == nil {
		m.entries = map[key]*list.Element{}
	}
	latest := entry{key: key{store: store, issuer: lease.Issuer, domain: lease.Domain}, token: lease.Token}
	if element := m.entries[latest.key]; element != nil {
		latest.token = max(latest.token, m.order.Remove(element).(entry).token)
	}
	m.entries[latest.key] = m.order.PushBack(latest)
	if m.order.Len() > capacity {
		delete(m.entries, m.order.Remove(m.order.Front()).(entry).key)
	}
}
