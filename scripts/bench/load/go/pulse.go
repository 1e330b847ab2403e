package main

import "sync/atomic"

// A pulse works like ../pulse.js.
type pulse struct{ granted, lost atomic.Int64 }

func (p *pulse) keep(client recipe, name string) error {
	return client.keep(name, func() { p.lost.Add(1) })
}

func (p *pulse) begin(client recipe, name, filler string) map[string]int64 {
	go func() {
		if release, err := client.acquireWith(name, filler); err == nil {
			p.granted.Add(1)
			_ = release()
		}
	}()
	return map[string]int64{"granted": p.granted.Load(), "lost": p.lost.Load()}
}
