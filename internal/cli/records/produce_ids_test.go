package records

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestWaits_ARefusedProducerIDIsNamed(t *testing.T) {
	var w waits
	for i, step := range []struct {
		answered kmsg.Key
		isNamed  bool
	}{{kmsg.InitProducerID, false}, {kmsg.InitProducerID, true}, {kmsg.Metadata, true}, {kmsg.Produce, false}} {
		w.OnBrokerE2E(kgo.BrokerMetadata{}, step.answered.Int16(), kgo.BrokerE2E{})
		if why := w.why(); strings.Contains(why, "refuses a producer id") != step.isNamed {
			t.Errorf("after answer %d: %s", i+1, why)
		}
	}
}
