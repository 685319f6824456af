package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/config"
	"holdfast/internal/security/auth"
	"holdfast/tests/harness/brokertest"
)

// onlyItself makes a broker's bootstrap name only the broker. `waits` is the value of bootstrap.wait.if.alone.
func onlyItself(b *brokertest.Broker, waits string) {
	b.Alone, b.Settings = true, brokertest.Settings("bootstrap", b.Address(), config.WaitIfAloneKey, waits)
}

// startInBackground starts a broker, and waits long enough for it to create a cluster. The channel gets the start's result.
func startInBackground(t *testing.T, b *brokertest.Broker) <-chan error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	done := make(chan error, 1)
	go func() {
		defer cancel()
		done <- b.Start(ctx)
	}()
	<-time.After(10 * time.Second)
	return done
}

func requestCluster(b *brokertest.Broker, secret auth.Secret) (lifecycle.RequestResult, error) {
	return lifecycle.RequestCluster(b.Cluster.T.Context(), b.Cluster.World.Host("operator", 99).Env, b.Address(), secret)
}

func TestStartAlone_AGrownClusterIsNotCreatedAgain(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 1, AdminListeners: true})
		first := f.Brokers[0]
		onlyItself(first, "true")
		started := startInBackground(t, first)
		if _, err := requestCluster(first, auth.NewSecret(f.World.Rand)); err == nil {
			t.Error("a request with another secret was accepted, want a refusal")
		}
		<-time.After(5 * time.Second)
		f.WantPage(first, "/readyz", 503, "cluster create-admin")
		if got, err := requestCluster(first, f.Secret); got != (lifecycle.RequestResult{WasEmpty: true}) || err != nil {
			t.Fatalf("the request = %+v, %v, want an empty broker without a reason to wait", got, err)
		}
		if err := <-started; err != nil {
			t.Fatalf("the start after the request: %v, want a new cluster", err)
		}
		if got := first.Check("bootstrap").Reason; got != "" {
			t.Errorf("the only broker warns %q, want no warning", got)
		}

		f.StartAll()
		write(f, "orders", 0, 10)
		<-time.After(time.Minute) // The new brokers become controllers.
		cluster := first.Node.Identity().ClusterID
		first.Kill(1)
		first.Env = f.World.Host(first.Host, 50)
		started = startInBackground(t, first)
		f.WantPage(first, "/readyz", 503, "add its other brokers to bootstrap")
		want := "of the existing cluster " + cluster.String()
		if got, err := requestCluster(first, f.Secret); !strings.Contains(got.Refusal, want) || err != nil {
			t.Errorf("the request on the new disk = %+v, %v, want a refusal with %q", got, err, want)
		}
		if err := <-started; err == nil {
			t.Fatal("the broker has started on an empty disk, want it to wait")
		}

		first.Alone, first.Settings = false, brokertest.Settings(config.WaitIfAloneKey, "true")
		f.StartAll()
		if got := first.Node.Identity().ClusterID; got != cluster {
			t.Errorf("with all brokers in bootstrap, the broker is in cluster %s, want %s", got, cluster)
		}
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
	})
}

func TestStartAlone_AMemberWarnsUntilBootstrapNamesOthers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 2, AdminListeners: true})
		first := f.Brokers[0]
		onlyItself(first, "false")
		if err := first.Start(t.Context()); err != nil {
			t.Fatalf("the start without %s: %v, want a new cluster", config.WaitIfAloneKey, err)
		}
		f.StartAll()
		<-time.After(time.Second)
		want := "it would create a second, empty cluster. Set bootstrap=" + f.Addresses() + ","
		if got := first.Check("bootstrap"); !got.OK || !strings.Contains(got.Reason, want) {
			t.Errorf("the first broker's check = %+v, want a warning with %q", got, want)
		}
		if err := first.Stop(); err != nil {
			t.Fatal(err)
		}
		first.Alone, first.Settings = false, nil
		f.StartAll()
		for _, b := range f.Brokers {
			if got := b.Check("bootstrap").Reason; got != "" {
				t.Errorf("broker %d warns %q, want no warning", b.ID, got)
			}
		}
	})
}

func TestStartAlone_ARequestDoesNotSkipASilentBroker(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 3})
		started, silent := startInBackground(t, f.Brokers[0]), f.Brokers[1].Address()
		if got, err := requestCluster(f.Brokers[0], f.Secret); !strings.Contains(got.WaitsFor, silent) || err != nil {
			t.Errorf("the request = %+v, %v, want a reason that names %s", got, err, silent)
		}
		if err := <-started; err == nil {
			t.Error("the broker has started, want it to wait")
		}
	})
}
