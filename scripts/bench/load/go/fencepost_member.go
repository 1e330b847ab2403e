package main

import (
	"errors"
	"sync"

	"fencepost.invalid/fencepost"
)

func init() { members["go"] = fencepostMember }

func fencepostMember(c memberConfig) (member, error) {
	client, err := fencepost.NewClient(fencepost.Config{Endpoints: c.endpoints, TLS: c.secure, BearerToken: c.bearerToken})
	options := fencepost.Options{TTL: c.ttl, Wait: fencepost.Forever, CrashGrace: c.crashGrace}
	return member{
		hold: func(name string, started func()) error {
			lease, err := client.Acquire(ctx, name, options)
			if err != nil {
				return err
			}
			started()
			<-lease.Context().Done()
			return nil
		},
		watch: func(prefix string, started func(), granted func(string)) error {
			var first sync.Once
			for item, err := range client.Observe(ctx, prefix, 0) {
				if err != nil {
					return err
				}
				first.Do(started)
				for _, change := range item.Changes {
					if change.Kind == fencepost.Granted {
						granted(change.Domain)
					}
				}
			}
			return errors.New("the watch ended")
		},
	}, err
}
