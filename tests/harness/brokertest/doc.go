// Package brokertest starts whole brokers inside a test's process, and stops them and their clients when the test ends.
//
//	brokertest.Bubble(t, func(t *testing.T) {
//		f := brokertest.Start(t, brokertest.Options{Brokers: 3})
//		c := f.Client()
//		f.CreateTopic(c, "orders", 1, 3)
//		f.Produce(c, "orders", 0, 0, 50)
//		f.Leader(c, "orders", 0).Kill(1)
//		brokertest.WantValues(t, f.ReadAll("orders", 0, 50), brokertest.Numbers(0, 50))
//	})
//
// Disks and network are in memory, and the clock is that of a testing/synctest bubble. The order of goroutines is not
// deterministic, so the helpers call Settle where it could affect a result. Package polling waits for a condition, and
// package fixture prepares clusters for features such as backups and mirrors.
//
// The commands and the console open their own connections, so their tests use StartLoopback instead.
//
// File map:
//
//	bubble.go                 the simulated clock
//	cluster.go, broker.go     start, stop, kill and power cut
//	standalone.go             a broker without the settings of a cluster
//	loopback*.go              a cluster on real sockets and files, and its faults
//	node.go                   one broker with options that the test chooses
//	conn.go                   clients and raw requests
//	topics.go, records.go     topics, replicas and their records
//	groups.go, streams.go     consumer groups, and a member of a streams group
//	settings.go, quorum.go    cluster settings, security, feature levels and voters
//	reports.go                status, health checks and metrics
//	disk.go, recovery.go      disk faults and forced recoveries
//	testdata.go               data directories of earlier releases
//	process.go                TestMain, and which tests run under -short
package brokertest
