package console_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/console"
	"holdfast/internal/node"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/certs/certstest"
	"holdfast/internal/serving/admin"
	"holdfast/tests/harness/flock"
)

// startOn starts a broker on a simulated machine that has the given files.
func startOn(ground *env.Test, secret auth.Secret, files map[string]string, lines ...string) (*node.Node, error) {
	for name, content := range files {
		if err := vfs.WriteFile(ground.FS, name, []byte(content)); err != nil {
			return nil, err
		}
	}
	var flags []config.Setting
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		flags = append(flags, config.Setting{Key: key, Value: value})
	}
	options := node.Options{Env: ground.Env, DataDir: "/data", Secret: secret}
	return flock.Start(context.Background(), config.Sources{Flags: flags, Hostname: "broker"}, options, func(o *node.Options) {
		o.Console = func(host admin.Host) admin.Console {
			return console.New(console.Options{Host: host, Config: o.Config, Env: o.Env, Log: o.Log,
				PageSets: []console.PageSet{probe()}})
		}
	})
}

// The console works across machines, where connections between brokers are encrypted and the listeners require
// mutual TLS.
func TestCertificatesOnSeveralMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		world := env.NewTest(1)
		users, monitors, secret := certstest.New(t), certstest.New(t), auth.NewSecret(world.Rand)
		own := users.Issue(t, pkix.Name{CommonName: "broker"}, time.Hour)
		files := map[string]string{"/broker.pem": own.KeyPEM(t) + own.PEM(), "/users.pem": users.PEM(), "/monitors.pem": monitors.PEM()}
		more := [][]string{{"admin.console=all"}, {"admin.console=all", "listener.name.admin.ssl.truststore.location=/monitors.pem"}, nil}
		nodes := make([]*node.Node, len(more))
		var all sync.WaitGroup
		for i := range nodes {
			host := fmt.Sprint("broker", i+1)
			ground := world.Host(host, uint64(i)+10)
			all.Go(func() {
				var err error
				nodes[i], err = startOn(ground, secret, files, append(more[i], fmt.Sprint("node.id=", i+1), "listeners=SSL://"+host+":9092",
					"admin.listen=https://"+host+":9644", "bootstrap=broker1:9092,broker2:9092,broker3:9092", "num.partitions=3",
					"ssl.keystore.location=/broker.pem", "ssl.truststore.location=/users.pem", "ssl.client.auth=required")...)
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		defer func() {
			for _, n := range nodes {
				if n != nil {
					flock.Abandon(n)
				}
			}
			time.Sleep(time.Minute) // let the clients' timers expire
		}()
		if t.Failed() {
			return
		}
		time.Sleep(3 * time.Second)

		laptop := world.Host("192.0.2.7", 2)
		ask := func(as *certstest.Issued, method, url, want string) {
			t.Helper()
			client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
				TLSClientConfig: &tls.Config{RootCAs: users.Pool(), ServerName: "broker", Certificates: []tls.Certificate{as.TLS()}},
				DialContext:     func(_ context.Context, _, at string) (net.Conn, error) { return laptop.Net.Dial(at, time.Second) }}}
			q, err := http.NewRequest(method, url, nil)
			if err != nil {
				t.Fatal(err)
			}
			q.Header.Set("Sec-Fetch-Site", "same-origin")
			got, err := client.Do(q)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = got.Body.Close() }() // a close error does not matter after reading
			if body, err := io.ReadAll(got.Body); err != nil || !strings.Contains(string(body), want) {
				t.Errorf("%s: %d without %q, error %v: %s", url, got.StatusCode, want, err, body)
			}
		}
		alice := users.Issue(t, pkix.Name{CommonName: "alice"}, time.Hour)
		ask(alice, "POST", "https://broker1:9644/create?topic=orders", "User:CN=alice sees")
		time.Sleep(time.Second)
		ask(alice, "POST", "https://broker1:9644/write?topic=orders", "written")
		ask(alice, "GET", "https://broker1:9644/read?topic=orders", "600000 bytes")
		ask(monitors.Issue(t, pkix.Name{CommonName: "alice"}, time.Hour), "GET", "https://broker2:9644/", "<h1>Log in")
		ask(alice, "GET", "https://broker3:9644/", "answers only on the broker's own machine")
		ask(alice, "GET", "https://broker3:9644/metrics", "holdfast_")

		ask(alice, "GET", "https://broker1:9644/survey", "3 answer, 3 partitions, reasons []")

		world.Network.Partition([]string{"broker2"}, []string{"broker1", "broker3"}, true)
		ask(alice, "GET", "https://broker1:9644/reports", "[1 3] answer") // an unreachable broker does not block the page
	})
}
