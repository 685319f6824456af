package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
)

// The broker secret is rotated while three brokers run, one file after the other. At each step a restarted broker
// must rejoin, and writes must continue.
func TestCluster_SecretIsChanged(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 77, 3)
		old, next := f.secret.Text(), auth.NewSecret(f.world.Rand).Text()
		f.secret, f.shared = auth.Secret{}, "/home/me/broker.secret"
		write := func(text string) {
			for _, b := range f.boxes {
				err := b.ground.FS.MkdirAll("/home/me")
				if err == nil {
					err = vfs.WritePrivateFile(b.ground.FS, f.shared, []byte(text))
				}
				if err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Second)
			}
			<-time.After(10 * time.Second)
		}
		write(old)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		for n, text := range []string{old + next, next + old, next} {
			write(text)
			if err := f.boxes[n].stop(); err != nil { // the other brokers must pick up the secret without a restart
				t.Fatal(err)
			}
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			f.produce(c, "orders", 0, n, n+1)
		}
	})
}
