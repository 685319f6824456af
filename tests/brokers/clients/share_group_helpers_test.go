package clients_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/logtest"
)

func withShareRig(t *testing.T, brokers int, settings []string, test func(y fixture.ShareCluster)) {
	brokertest.Bubble(t, func(t *testing.T) {
		y := fixture.ShareCluster{TxnCluster: fixture.NewTxnCluster(t, 2, brokers, append(settings, "log.retention.check.interval.ms",
			"1000")...)}
		for _, b := range y.Brokers {
			b.Env.Disk.SetCapacity(4 << 30)
			b.Log = &logtest.Buffer{}
		}
		y.AdminListeners = true
		y.Start()
		y.Kadm = kadm.NewClient(y.Admin)
		y.CreateOn(y.Admin, "jobs", 1, map[int]string{1: "1", 3: "2"}[brokers], []int32{1, 2, 3}[:brokers]...)
		y.SetGroup("share.auto.offset.reset", "earliest")
		test(y)
	})
}

// crash closes the consumer's connection without ending the session, and reconnects.
func crash(h *fixture.ShareConsumer) {
	h.Close()
	<-time.After(time.Second)
	h.Connect()
}
