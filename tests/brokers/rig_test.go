package brokers_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/config"
	"holdfast/internal/node"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

// rig is one broker on a ground in memory, and whoever talks to it. It lives in
// one test bubble: its time is the bubble's.
type rig struct {
	t      *testing.T
	world  *env.Test
	ground *env.Test // the broker's
	node   *node.Node
	flags  []config.Setting
	faults string // planted ones, in a build with the tag "faults"
}

// newRig makes a ground whose disk takes its time, so that crashes find
// operations under way. extra are settings as KEY, VALUE.
func newRig(t *testing.T, seed uint64, extra ...string) *rig {
	world := env.NewTest(seed)
	r := &rig{t: t, world: world, ground: world.Host("broker", seed+1)}
	all := append([]string{"listeners", "PLAINTEXT://" + address, "admin.listen", ""}, extra...)
	for i := 0; i < len(all); i += 2 {
		r.flags = append(r.flags, setting(all[i], all[i+1]))
	}
	return r
}

// slowDisk gives the disk the times of a fast drive, by seed.
func (r *rig) slowDisk(seed uint64) {
	var mu sync.Mutex
	dice := rand.New(rand.NewPCG(seed, 1))
	r.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		if op&(vfs.OpSync|vfs.OpSyncDir) == 0 && !(op == vfs.OpWrite && name == dataDir+"/holdfast.journal") {
			return 0
		}
		mu.Lock()
		defer mu.Unlock()
		return time.Duration(100+dice.IntN(2000)) * time.Microsecond
	})
}

func (r *rig) mustStart() {
	r.t.Helper()
	if err := r.start(); err != nil {
		r.t.Fatalf("start: %v", err)
	}
}

// stop ends the broker in order. A broker that never started has nothing to end.
func (r *rig) stop() error {
	if r.node == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return r.node.Stop(ctx)
}

// kill ends the process as kill -9 does: the page cache stays. The disk dies
// before the network, so that no acknowledgement is lost that was true.
func (r *rig) kill(seed uint64) { r.end(r.ground.Kill(seed)) }

// powerCut takes what was not synced as well.
func (r *rig) powerCut(seed uint64) { r.end(r.ground.Crash(seed)) }

func (r *rig) end(next *env.Test) {
	r.world.Network.Kill("broker")
	_ = r.stop() // its disk is gone: only its goroutines are left to end
	r.ground = next
}

// codeOf is Kafka's code of a client error, 0 when it has none.
func codeOf(err error) int16 {
	var k *kerr.Error
	if errors.As(err, &k) {
		return k.Code
	}
	return 0
}
