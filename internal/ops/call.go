package ops

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// callBroker sends a call to any broker, as JSON in a tagged field of a DescribeCluster request, and decodes the
// response. An error means that no result was received. The error is ErrNoSuchReport if the broker does not know
// the tag.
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
	resp, err := q.RequestWith(ctx, longTimeout{to})
	if err != nil {
		return answer, err
	}
	body, err := reportBody(resp)
	if err != nil {
		return answer, err
	}
	err = json.Unmarshal(body, &answer)
	return answer, err
}

// CallTimeout is how long a broker may take to process a call. A call to an unresponsive mirror source can use most
// of that time.
const CallTimeout = time.Minute

// longTimeout sends requests with the timeout CallTimeout. The client would otherwise give up after
// TimeoutOverhead, and never receive the error that explains what is wrong with a mirror's source.
type longTimeout struct{ to kmsg.Requestor }

func (p longTimeout) Request(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return p.to.Request(ctx, slowRequest{q})
}

type slowRequest struct{ kmsg.Request }

// Timeout implements kmsg.TimeoutRequest.
func (slowRequest) Timeout() int32 { return int32(CallTimeout.Milliseconds()) }
