package worlds_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
)

// faultTarget is the broker that a fault hits, and the time until which the fault lasts.
type faultTarget struct {
	broker *broker
	dice   *rand.Rand
	until  time.Time // The fault may last longer, while the operator's checks run.
}

func nothing() {}

func kill(_ *world, b faultTarget) func() {
	b.broker.Kill(b.dice.Uint64())
	return nothing
}

func stop(w *world, b faultTarget) func() {
	w.note("%s has stopped: %v", b.broker.Host, b.broker.Stop())
	return nothing
}

func powerCut(_ *world, b faultTarget) func() {
	b.broker.PowerCut(b.dice.Uint64())
	return nothing
}

func blackout(w *world, b faultTarget) func() {
	w.note("all brokers lose power")
	var all sync.WaitGroup
	for _, each := range w.main.members() {
		seed := b.dice.Uint64()
		all.Go(func() { each.PowerCut(seed) })
	}
	all.Wait()
	return nothing
}

// failDisk makes the journal's writes and syncs fail. The fault ends with a power cut, which loses the pages whose
// sync has failed.
func failDisk(_ *world, b faultTarget) func() {
	b.broker.Ground.Disk.Inject(vfs.Fault{Op: vfs.OpSync | vfs.OpWrite, Path: "holdfast.journal"})
	return func() { b.broker.PowerCut(b.dice.Uint64()) }
}

func slowDisk(_ *world, b faultTarget) func() {
	each := between(b.dice, 20*time.Millisecond, 700*time.Millisecond)
	return delaySyncs(b.broker, func() time.Duration { return each })
}

func hangDisk(_ *world, b faultTarget) func() {
	return delaySyncs(b.broker, func() time.Duration { return time.Until(b.until) })
}

func delaySyncs(b *broker, delay func() time.Duration) (heal func()) {
	b.Ground.Disk.SetLatency(clock.Real{}, delayOfSyncs(delay))
	return func() { b.Ground.Disk.SetLatency(clock.Real{}, delayOfSyncs(usualSync)) }
}

// usualSync returns the normal fsync latency, which is long enough for a crash to hit an fsync in progress.
func usualSync() time.Duration { return time.Millisecond }

// delayOfSyncs returns a latency function that delays syncs and direct writes, but not the operations that the page
// cache serves.
func delayOfSyncs(delay func() time.Duration) func(vfs.Op, string, int) time.Duration {
	return func(op vfs.Op, name string, _ int) time.Duration {
		direct := strings.HasSuffix(name, ".journal") || strings.HasSuffix(name, ".probe")
		if op == vfs.OpSync || op == vfs.OpSyncDir || op == vfs.OpWrite && direct {
			return delay()
		}
		return 0
	}
}

func hostsOf(brokers ...*broker) (hosts []string) {
	for _, b := range brokers {
		hosts = append(hosts, b.Host)
	}
	return hosts
}

func (w *world) cut(one, other []string) (heal func()) {
	w.ground.Network.Partition(one, other, true)
	return func() { w.ground.Network.Partition(one, other, false) }
}

// isolate cuts the broker off from the other brokers. Clients can still reach it.
func isolate(w *world, b faultTarget) func() {
	return w.cut(hostsOf(b.broker), hostsOf(w.main.others(b.broker)...))
}

func cutLink(w *world, b faultTarget) func() {
	from, to := b.broker.Host, oneOf(b.dice, w.main.others(b.broker)...).Host
	if b.dice.IntN(2) == 0 {
		w.note("%s and %s do not hear each other", from, to)
		return w.cut([]string{from}, []string{to})
	}
	w.note("%s does not hear %s", to, from)
	w.ground.Network.Cut(from, to, true)
	return func() { w.ground.Network.Cut(from, to, false) }
}

// refuseDials simulates a wrong firewall rule, with which a broker refuses new connections from one other broker or
// from all. Established connections may survive.
func refuseDials(w *world, b faultTarget) func() {
	others, resets := w.main.others(b.broker), b.dice.IntN(2) == 0
	if b.dice.IntN(2) == 0 {
		others = []*broker{oneOf(b.dice, others...)}
	}
	w.note("%s refuses %v; open connections end: %v", b.broker.Host, hostsOf(others...), resets)
	for _, from := range others {
		w.ground.Network.Refuse(from.Host, b.broker.Host, true)
		if resets {
			w.ground.Network.Reset(from.Host, b.broker.Host)
		}
	}
	return func() {
		for _, from := range others {
			w.ground.Network.Refuse(from.Host, b.broker.Host, false)
		}
	}
}

const smallMTU = 1400

// loseLargePackets drops the large packets that a broker sends to the other brokers, that it receives from them, or
// both.
func loseLargePackets(w *world, b faultTarget) func() {
	which := oneOf(b.dice, "from", "from", "to", "from and to")
	w.note("large packets %s %s are lost", which, b.broker.Host)
	limit := func(mtu int) {
		for _, other := range w.main.others(b.broker) {
			if strings.HasPrefix(which, "from") {
				w.ground.Network.LimitPackets(b.broker.Host, other.Host, mtu)
			}
			if strings.HasSuffix(which, "to") {
				w.ground.Network.LimitPackets(other.Host, b.broker.Host, mtu)
			}
		}
	}
	limit(smallMTU)
	return func() { limit(0) }
}

// delayMetadata delays the active controller's traffic to a broker, but not so much that the broker loses its
// leaderships.
func delayMetadata(w *world, b faultTarget) func() {
	controller := w.main.others(b.broker)[0]
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if m, err := w.main.admin.BrokerMetadata(ctx); err == nil && m.Controller > 0 {
		controller = w.main.members()[m.Controller-1]
	}
	late := b.broker
	if late == controller {
		late = oneOf(b.dice, w.main.others(controller)...)
	}
	link := vnet.Link{Latency: between(b.dice, 100*time.Millisecond, 600*time.Millisecond)}
	w.note("%s hears %s after %v", late.Host, controller.Host, link.Latency)
	w.ground.Network.SetLink(controller.Host, late.Host, link)
	return func() { w.ground.Network.SetLink(controller.Host, late.Host, usualLink) }
}

// resetConnections repeatedly resets one broker's connections, which loses the data in flight.
func resetConnections(w *world, b faultTarget) func() {
	others, dice := slices.Concat(hostsOf(w.main.others(b.broker)...), []string{clientHost}), diceOf(b.dice.Uint64(), "resets")
	var resets sync.WaitGroup
	resets.Go(func() {
		for first := true; first || time.Now().Before(b.until); first = false {
			w.ground.Network.Reset(b.broker.Host, oneOf(dice, others...))
			<-time.After(between(dice, time.Millisecond, 500*time.Millisecond))
		}
	})
	return resets.Wait
}
