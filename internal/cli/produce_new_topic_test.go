package cli_test

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker that has not applied the creation of a topic yet calls the topic unknown.
func TestProduce_WaitsForATopicThatWasJustCreated(t *testing.T) {
	t.Parallel()
	cluster, addr := fake(t, "new")
	var lookups atomic.Int32
	cluster.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		request, isMetadata := r.(*kmsg.MetadataRequest)
		if !isMetadata || len(request.Topics) == 0 || lookups.Add(1) > 3 {
			return nil, nil, false
		}
		response := kmsg.NewPtrMetadataResponse()
		response.Version = request.Version
		response.Topics = []kmsg.MetadataResponseTopic{{Topic: request.Topics[0].Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code}}
		return response, nil, true
	})
	hf(t, "1\n", "produce", "new", "-b", addr).want(t, 0)
}
