package records

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops/plan"
	"holdfast/internal/platform/clock"
)

// encoderFor returns the encoder for a record, or nil without --encode. With --keep-topics, it opens each topic before its
// first record, because the client would wait for ever for a topic that does not exist.
func (p *producing) encoderFor(ctx context.Context, in input) (*recordEncoder, error) {
	if !p.o.input.KeepTopics {
		return p.opened[p.o.input.Topic], nil
	}
	topic := in.record.Topic
	if _, isOpen := p.opened[topic]; !isOpen {
		if err := p.openTopic(ctx, topic); err != nil {
			return nil, fmt.Errorf("input %s: %w; nothing from there on was sent", in.where, err)
		}
	}
	return p.opened[topic], nil
}

// useSettings fits the batches to a topic, and warns if --tombstone deletes nothing there. It does neither if the
// settings cannot be read.
func (p *producing) useSettings(ctx context.Context, adm *kadm.Client, topic string) {
	configs, err := adm.DescribeTopicConfigs(ctx, topic)
	if err != nil || len(configs) != 1 || configs[0].Err != nil {
		return
	}
	p.fit(configs[0])
	for _, c := range configs[0].Configs {
		if p.o.input.Tombstone && c.Key == plan.PolicyKey && !strings.Contains(c.MaybeValue(), "compact") {
			p.app.Talk("warning: topic %s is not compacted, so a tombstone removes none of its key's earlier records", topic)
		}
	}
}

// A topic that a broker does not know is looked up newTopicTries more times, newTopicPause apart.
const (
	newTopicTries = 10
	newTopicPause = 250 * time.Millisecond
)

// awaitNewTopic reports whether an unknown topic appears within a few seconds. A topic that was just created is unknown
// to a broker that has not applied the newest metadata yet. The requests bypass the client's metadata cache.
func (p *producing) awaitNewTopic(ctx context.Context, topic string) bool {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	for try := 0; try < newTopicTries && clock.Wait(ctx, p.clock, newTopicPause, nil); try++ {
		p.waits.noteText("it does not know the topic " + topic)
		response, err := request.RequestWith(ctx, p.cl)
		if err == nil && len(response.Topics) == 1 && response.Topics[0].ErrorCode == 0 {
			p.waits.mu.Lock()
			p.waits.last = ""
			p.waits.mu.Unlock()
			return true
		}
	}
	return false
}
