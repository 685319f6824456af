package worlds_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vnet"
)

const (
	// slowestAnswer is the longest delay of a slow DNS, a little more than one dead name server costs.
	slowestAnswer = 6 * time.Second
	// lookupsEndWithin is the time after which a lookup that began before the DNS changed has got the new answer, or
	// has ended.
	lookupsEndWithin = slowestAnswer
	// rejoinsWithin is the time that a broker gets to be unfenced once the others can find it.
	rejoinsWithin = 10 * time.Second
)

// enterNames gives each member of the main cluster an address, which only the DNS knows.
func (w *world) enterNames() {
	for _, b := range w.main.members() {
		b.address = "address-of-" + b.Host
		w.ground.Network.SetAddress(b.address, b.Host)
		w.ground.Network.SetName(b.Host, b.address)
	}
}

func (w *world) setDNS(d vnet.DNS, members ...*broker) {
	for _, b := range members {
		w.ground.Network.SetDNS(b.Host, d)
	}
}

// failDNS loses, denies or delays the lookups of all members. Clients keep their DNS. The fault demands nothing by itself,
// because a broker that has just started remembers no address.
func failDNS(w *world, b faultTarget) func() {
	d := oneOf(b.dice, vnet.DNS{Lost: true}, vnet.DNS{Denies: true}, vnet.DNS{Delay: between(b.dice, 100*time.Millisecond, slowestAnswer)})
	w.note("the DNS of all members: %+v", d)
	w.setDNS(d, w.main.members()...)
	return func() { w.setDNS(vnet.DNS{}, w.main.members()...) }
}

// awaitLookups waits until every member has looked up every other with a working DNS. Each keeps a connection to all
// live members, but may have started during an earlier fault of the DNS.
func (w *world) awaitLookups() {
	<-time.After(lookupsEndWithin + time.Second)
	w.main.awaitInSync()
}

// killWithoutDNS demands that writes survive the death of any one member while the DNS fails. The connections between
// the members are reset first, so that each has to be made again.
func killWithoutDNS(w *world, b faultTarget) func() {
	w.awaitLookups()
	heal := failDNS(w, b)
	members := w.main.members()
	for i, one := range members {
		for _, other := range members[:i] {
			w.ground.Network.Reset(one.Host, other.Host)
		}
	}
	<-time.After(between(b.dice, time.Second, 12*time.Second))
	victim := oneOf(b.dice, members...)
	w.note("%s dies", victim.Host)
	oneOf(b.dice, (*broker).Kill, (*broker).PowerCut)(victim, b.dice.Uint64())
	w.demandService("only " + victim.Host + " has died while the DNS fails")
	w.tried("writes without the DNS")
	return heal
}

// changeAddress restarts a broker at another address, while the DNS of the other members fails. The old address
// refuses connections, is silent, or belongs to another member. When that DNS returns, perhaps slowly, the others
// have to prefer its answer to the address that they remember.
func changeAddress(w *world, b faultTarget) func() {
	w.awaitLookups()
	moved, others, network := b.broker, w.main.others(b.broker), w.ground.Network
	w.setDNS(oneOf(b.dice, vnet.DNS{Lost: true}, vnet.DNS{Denies: true}), others...)
	moved.Kill(b.dice.Uint64())
	network.PowerOff("silent")
	heir := oneOf(b.dice, "refusing", "silent", oneOf(b.dice, others...).Host)
	network.SetAddress(moved.address, heir)
	moved.address = fmt.Sprintf("address-%x-of-%s", b.dice.Uint32(), moved.Host)
	network.SetAddress(moved.address, moved.Host)
	network.SetName(moved.Host, moved.address)
	w.note("%s has moved to %s, and its old address leads to %s", moved.Host, moved.address, heir)
	moved.Start()
	<-time.After(between(b.dice, time.Second, 12*time.Second))

	back := vnet.DNS{Delay: oneOf(b.dice, 0, between(b.dice, 0, slowestAnswer))}
	w.note("the DNS is back, and answers after %v", back.Delay)
	w.setDNS(back, others...)
	w.demandRejoin(moved, lookupsEndWithin+back.Delay+rejoinsWithin)
	w.tried("found at a new address")
	return func() { w.setDNS(vnet.DNS{}, others...) }
}

// demandRejoin checks that a restarted broker becomes ready and is listed, for which the others must have reached it.
func (w *world) demandRejoin(b *broker, within time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	isIt := func(listed kmsg.MetadataResponseBroker) bool { return listed.NodeID == int32(b.id) }
	for {
		_, err := b.Node()
		if err == nil {
			var m *kmsg.MetadataResponse
			if m, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, w.main.raw); err == nil && slices.ContainsFunc(m.Brokers, isIt) {
				return
			}
		}
		if ctx.Err() != nil {
			w.fail("the DNS has the new address of %s, which has not rejoined within %v: %v", b.Host, within, err)
		}
		<-time.After(250 * time.Millisecond)
	}
}
