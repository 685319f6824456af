package backups_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/objectstest"
)

// startOnBucket starts a cluster whose archive is in a mock of S3, which only the DNS can find. Like S3, the mock closes
// idle connections after five seconds.
func startOnBucket(t *testing.T) fixture.ArchiveCluster {
	t.Cleanup(func() { <-time.After(time.Minute) }) // The store's connections outlive the brokers.
	v := fixture.ArchiveCluster{TxnCluster: fixture.NewTxnCluster(t, 2, 2, "super.users", "User:ANONYMOUS",
		"archive.url", "s3://backups/site", "archive.s3.endpoint", "http://store.test", "archive.s3.addressing", "path",
		"archive.s3.region", "here", "archive.s3.access.key.id", "key", "archive.s3.secret.access.key", "secretsecret",
		config.ArchiveSettleKey, "1000", "log.retention.check.interval.ms", "1000")}
	v.World.Network.SetName("store.test", "bucket")
	listener, err := v.World.Network.Listen("bucket:80")
	v.Must(err)
	server := &http.Server{Handler: &objectstest.S3{PageSize: 1000, Objects: map[string][]byte{}}, IdleTimeout: 5 * time.Second}
	go func() { _ = server.Serve(listener) }() // It ends with Close.
	t.Cleanup(func() { server.Close() })
	v.Start()
	return v
}

func TestArchive_BackupsAndTieredReadsOutlastADeadNameServer(t *testing.T) {
	objectstest.Isolate(t)
	brokertest.Bubble(t, func(t *testing.T) {
		v := startOnBucket(t)
		for _, b := range v.Brokers {
			v.World.Network.SetDNS(b.Host, vnet.DNS{Delay: 5 * time.Second})
		}
		v.Call(archivecall.Call{Kind: archivecall.Init})
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 10)
		want := brokertest.Values(v.ReadAll("orders", 0, 10))
		evictAll(v, "orders") // This needs a verified restore point.

		<-time.After(40 * time.Second) // The connections close.
		if got := brokertest.Values(v.ReadAll("orders", 0, 10)); !slices.Equal(got, want) {
			t.Errorf("the records from the store are %q, want %q", got, want)
		}
		<-time.After(10 * time.Second)
		checks := v.Call(archivecall.Call{Kind: archivecall.Check}).Checks
		failed := slices.ContainsFunc(checks, func(c archivecall.CheckResult) bool { return c.Error != nil })
		if failed || len(checks) != len(v.Brokers) {
			t.Errorf("the checks of the store are %+v, want a success on each broker", checks)
		}
	})
}
