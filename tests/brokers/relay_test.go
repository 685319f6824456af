package brokers_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth"
)

// TestCluster_ARelayChangesBits: three brokers on three machines, and somebody between
// them who changes a bit now and then. Connections end, the cluster goes on, and every
// record is read as it was written, from each broker that leads afterwards.
func TestCluster_ARelayChangesBits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 21, 3)
		var pieces, changed atomic.Int64
		var on atomic.Bool
		bad := vnet.Link{Relay: func(sent []byte) []byte {
			if n := pieces.Add(1); on.Load() && n%97 == 0 {
				changed.Add(1)
				sent[int(n)%len(sent)] ^= 1 << (n % 8)
			}
			return sent
		}}
		for _, a := range f.boxes {
			for _, b := range f.boxes {
				if a != b {
					f.world.Network.SetLink(a.host, b.host, bad)
				}
			}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		on.Store(true)
		slowest := f.produce(c, "orders", 0, 0, 500)
		on.Store(false)
		t.Logf("%d of %d pieces were changed; the longest wait for an acknowledgement: %v", changed.Load(), pieces.Load(), slowest)
		if changed.Load() < 10 {
			t.Errorf("the relay has changed %d pieces: this test shows nothing", changed.Load())
		}
		for n := range f.boxes {
			f.awaitISR(c, "orders", 0, 3)
			wantValues(t, f.readAll("orders", 0, 500+n), numbers(0, 500+n))
			leader := f.leader(c, "orders", 0)
			if err := leader.stop(); err != nil {
				t.Errorf("stop broker %d: %v", leader.id, err)
			}
			f.produce(c, "orders", 0, 500+n, 501+n)
			f.startAll()
			<-time.After(time.Second)
		}
	})
}

// TestCluster_TheSecretIsCopied: on several machines no broker makes a secret. Without
// one each refuses to start and says what to do; one that is copied to each is all that
// they need.
func TestCluster_TheSecretIsCopied(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 22, 3)
		text := f.secret.Text()
		f.secret, f.shared = auth.Secret{}, "/home/me/broker.secret"
		for _, b := range f.boxes {
			err := b.start(t.Context())
			for _, say := range []string{"there is none", "openssl rand -hex 32", "copy it to " + f.shared + " on each machine", "broker.secret.file", "chmod 600"} {
				if err == nil || !strings.Contains(err.Error(), say) {
					t.Errorf("broker %d without a secret: %v, want %q in it", b.id, err, say)
				}
			}
			b.node = nil
		}
		for _, b := range f.boxes {
			err := b.ground.FS.MkdirAll("/home/me")
			if err == nil {
				err = vfs.WritePrivateFile(b.ground.FS, f.shared, []byte(text))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		f.awaitISR(c, "orders", 0, 3)
	})
}
