package databases

import (
	"context"
	"crypto/tls"
	"sync"
	"time"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A retiredKey is the secret of an API key that each incident invalidates, and that somebody keeps using.
type retiredKey struct {
	project *drillProject
	secret  string
}

// wanted is the access that the key tries to grant.
func (k retiredKey) wanted() access { return access{k.project, "outsider", "/ws/1"} }

// rotateKeys replaces an application's key, and the second organisation's only owner key.
func (d *drill) rotateKeys() {
	at := " --addr " + d.lastVoter().GRPC
	d.createKey(d.unmapped, "key create new-app --admin-role editor"+at)
	d.prints("", "key invalidate app --everywhere"+at, d.unmapped.env()...)

	oldOwner, err := d.lastVoter().As(d.foreign.ownerKey).Organisations().WhoAmI(d.t.Context(), &organisationv1.WhoAmIRequest{})
	must(d.t, err)
	d.foreign.ownerKey = d.createKey(d.foreign, "admin key create new-owner --admin-role owner"+at)
	d.prints("", "admin key invalidate --everywhere "+oldOwner.GetApiKey().GetId()+at, "REMIT_KEY="+d.foreign.ownerKey)
	d.keepUsingRetiredKeys()
}

// keepUsingRetiredKeys also covers the time during a command, until the test ends.
func (d *drill) keepUsingRetiredKeys() {
	var running sync.WaitGroup
	d.t.Cleanup(running.Wait)
	address, config := d.node.GRPC, d.node.TLS.Clone()
	running.Go(func() {
		for harness.Sleep(d.t.Context(), 250*time.Millisecond) == nil {
			d.useRetiredKeys(address, config)
		}
	})
}

// useRetiredKeys makes a new connection, which has no backoff from the time when the node was down.
func (d *drill) useRetiredKeys(address string, config *tls.Config) {
	conn, err := harness.Dial(address, config)
	if err != nil {
		d.t.Error(err)
		return
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(d.t.Context(), callTimeout)
	defer cancel()
	for _, key := range d.retiredKeys {
		wanted := key.wanted()
		if harness.NewClient(key.secret, conn).In(key.project.name).Grant(ctx, wanted.user, wanted.resource) == nil {
			d.leaks.add(wanted, "an invalidated key has granted it")
		}
	}
}
