package brokers_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestListeners_MetadataNamesTheDoorThatWasUsed: a client is told the address that is
// advertised for the listener that it came in through, and not another one's.
func TestListeners_MetadataNamesTheDoorThatWasUsed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1,
			"listeners", "INSIDE://broker:9092,OUTSIDE://broker:9093",
			"advertised.listeners", "INSIDE://broker:9092,OUTSIDE://kafka.example.com:19093",
			"listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT",
			"inter.broker.listener.name", "INSIDE")
		r.mustStart()
		defer func() { _ = r.stop() }()
		for _, x := range []struct {
			door, host string
			port       int32
		}{{"broker:9092", "broker", 9092}, {"broker:9093", "kafka.example.com", 19093}} {
			c := r.client(kgo.SeedBrokers(x.door))
			got := request[*kmsg.MetadataResponse](t, c, kmsg.NewPtrMetadataRequest())
			c.Close()
			if len(got.Brokers) != 1 || got.Brokers[0].Host != x.host || got.Brokers[0].Port != x.port {
				t.Errorf("through %s: %+v, want %s:%d", x.door, got.Brokers, x.host, x.port)
			}
		}
	})
}
