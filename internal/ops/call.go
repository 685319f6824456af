package ops

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// callBroker has any broker answer a call, which travels as JSON in a tag of DescribeCluster. The error says that no answer has
// come. It is ErrNoSuchReport where the broker does not know the tag.
func callBroker[Answer any](ctx context.Context, a *Conn, tag uint32, call any) (Answer, error) {
	return callAt[Answer](ctx, a.Client, tag, call)
}

func callAt[Answer any](ctx context.Context, to kmsg.Requestor, tag uint32, call any) (answer Answer, _ error) {
	text, err := json.Marshal(call)
	if err != nil {
		return answer, fmt.Errorf("encode the call: %w", err)
	}
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(tag, kbin.AppendCompactBytes(nil, text))
	err = askFor(ctx, patiently{to}, q, &answer)
	return answer, err
}

// CallMax is how long a broker may work on a call. A source that is silent takes most of that.
const CallMax = time.Minute

// patiently sends calls. The client would give the broker up after SilenceMax, and never hear what is wrong with the source.
type patiently struct{ to kmsg.Requestor }

func (p patiently) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return p.to.Request(ctx, slowRequest{q})
}

type slowRequest struct{ kmsg.Request }

// Timeout implements kmsg.TimeoutRequest.
func (slowRequest) Timeout() int32 { return int32(CallMax.Milliseconds()) }
