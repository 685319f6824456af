package cli_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// elsewhere lets a fake broker tell clients to connect to an address at which nobody is.
func elsewhere(c *kfake.Cluster) {
	c.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		out := req.ResponseKind().(*kmsg.MetadataResponse)
		b := kmsg.NewMetadataResponseBroker()
		b.Host, b.Port = "127.0.0.1", 1
		out.Brokers = append(out.Brokers, b)
		id := "cluster"
		out.ClusterID = &id
		for _, asked := range req.(*kmsg.MetadataRequest).Topics {
			t := kmsg.NewMetadataResponseTopic()
			p := kmsg.NewMetadataResponseTopicPartition()
			p.Replicas, p.ISR = []int32{0}, []int32{0}
			t.Topic, t.Partitions = asked.Topic, append(t.Partitions, p)
			out.Topics = append(out.Topics, t)
		}
		return out, nil, true
	})
}

// The commonest mistake with Kafka: the first question is answered, and everything after it
// goes to an address that the broker names and that nobody reaches.
func TestTroubles_NameAnAdvertisedAddress(t *testing.T) {
	t.Parallel()
	misled := func(t *testing.T) (addr, says string) {
		t.Parallel()
		c, addr := fake(t, "t")
		elsewhere(c)
		return addr, "broker 0 tells clients to connect to 127.0.0.1:1, but nothing answers there. If it is the broker at " + addr +
			", set its advertised.listeners"
	}
	for line, code := range map[string]int{"cluster health": 10, "cluster info": 0, "group describe g": 1, "topic describe t": 11} {
		t.Run(line, func(t *testing.T) {
			addr, says := misled(t)
			hf(t, "", append(strings.Fields(line), "-b", addr)...).want(t, code, says)
		})
	}
	t.Run("produce", func(t *testing.T) {
		addr, says := misled(t)
		givesUp(t, "a\n", saying(t, says), "produce", "t", "-b", addr, "--give-up-after", "300ms").
			want(t, 11, says, "acknowledged=0 failed=0 unknown=1")
	})
}
