package fencepost

import (
	"context"
	"testing"
)

func TestOnlyALaterRenewalEndsJeopardy(t *testing.T) {
	for name, disturb := range map[string]func(*testClient, *Lease){
		"a pause":      func(client *testClient, _ *Lease) { client.jump(testTTL / 2) },
		"a clock jump": func(_ *testClient, lease *Lease) { lease.jeopardy.checked.wallOffset += testTTL / 2 },
	} {
		t.Run(name, func(t *testing.T) {
			client := connect(t, Config{}, newFakeNode(t))
			lease := client.mustAcquire(t, "a", Options{})
			func() {
				client.renewer.mu.Lock()
				defer client.renewer.mu.Unlock()
				client.jump(testTTL / 4)
				equal(t, lease.State(), StateHeld)
				disturb(client, lease)
				lease.renewed(1, client.transport.moment())
				equal(t, lease.State(), StateJeopardy)
				is(t, lease.Check(), ErrLost)
				// A program takes an error of either for the end of the lease.
				must(t, lease.Err())
				must(t, lease.Context().Err())
				ctx, cancel := context.WithCancel(testContext(t))
				cancel()
				is(t, lease.AwaitHeld(ctx), context.Canceled)
			}()
			client.advance(0)
			must(t, lease.AwaitHeld(testContext(t)))
			equal(t, lease.State(), StateHeld)
			must(t, lease.Check())
			client.jump(testTTL)
			is(t, lease.Check(), ErrLost)
			equal(t, lease.State(), StateLost)
			is(t, lease.AwaitHeld(testContext(t)), ErrLost)
		})
	}
}

func TestABrokenLifelineAloneFailsNoCheck(t *testing.T) {
	client := connect(t, Config{}, newFakeNode(t))
	lease := client.mustAcquire(t, "a", Options{})
	lease.update(func() { lease.jeopardy.begin(Forever) })
	equal(t, lease.State(), StateJeopardy)
	must(t, lease.Check())
}
