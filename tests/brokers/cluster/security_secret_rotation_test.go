package cluster_test

import (
	"testing"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/brokertest"
)

// The broker secret is rotated while three brokers run, one file after the other. At each step a restarted broker
// must rejoin, and writes must continue.
func TestCluster_SecretIsChanged(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 77})
		old, next := f.Secret.Text(), auth.NewSecret(f.World.Rand).Text()
		f.Secret, f.SecretFile = auth.Secret{}, "/home/me/broker.secret"
		write := func(text string) {
			for _, b := range f.Brokers {
				err := b.Env.FS.MkdirAll("/home/me")
				if err == nil {
					err = vfs.WritePrivateFile(b.Env.FS, f.SecretFile, []byte(text))
				}
				if err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Second)
			}
			<-time.After(10 * time.Second)
		}
		write(old)
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		for n, text := range []string{old + next, next + old, next} {
			write(text)
			if err := f.Brokers[n].Stop(); err != nil { // the other brokers must pick up the secret without a restart
				t.Fatal(err)
			}
			f.StartAll()
			f.AwaitISR(c, "orders", 0, 3)
			f.Produce(c, "orders", 0, n, n+1)
		}
	})
}
