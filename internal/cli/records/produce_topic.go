package records

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
)

// A topic that a broker does not know is looked up newTopicTries more times, newTopicPause apart.
const (
	newTopicTries = 10
	newTopicPause = 250 * time.Millisecond
)

// awaitNewTopic reports whether an unknown topic appears within a few seconds. A topic that was just created is unknown
// to a broker that has not applied the newest metadata yet. The requests bypass the client's metadata cache.
func (p *producing) awaitNewTopic(ctx context.Context) bool {
	topic := p.o.input.Topic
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
