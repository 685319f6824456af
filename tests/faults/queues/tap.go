package queues

import (
	"encoding/binary"
	"errors"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Recorder records the share requests and responses on the connections of consumers that read one topic. It is safe
// for concurrent use.
type Recorder struct {
	mu        sync.Mutex
	ticks     int64
	exchanges []*Exchange
	accepted  int64
	err       error
}

// Exchanges returns all recorded exchanges. Call it after the connections are closed. The error reports frames that
// could not be decoded.
func (r *Recorder) Exchanges() ([]*Exchange, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.exchanges, r.err
}

// Accepted returns the number of acceptances that brokers have confirmed.
func (r *Recorder) Accepted() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.accepted
}

// Tap wraps a connection so that its traffic is recorded. The connection must not use TLS.
func (r *Recorder) Tap(c net.Conn) net.Conn { return &tap{Conn: c, r: r, open: map[int32]*call{}} }

type tap struct {
	net.Conn
	r       *Recorder
	out, in []byte          // out and in buffer incomplete request and response frames.
	open    map[int32]*call // open holds the requests that await a response, by correlation id.
}

// call is a ShareFetch or ShareAcknowledge request that awaits its response.
type call struct {
	response   kmsg.Response
	sent       int64
	partitions map[int32]*Exchange
}

// Write records a request before sending it, whereas Read records a response after receiving it. Timing uncertainty
// therefore never causes a false violation.
func (t *tap) Write(b []byte) (int, error) {
	t.frames(&t.out, b, t.request)
	return t.Conn.Write(b)
}

// Read implements net.Conn.
func (t *tap) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	t.frames(&t.in, b[:n], t.response)
	return n, err
}

func (t *tap) frames(buffer *[]byte, more []byte, take func(*kbin.Reader) error) {
	t.r.mu.Lock()
	defer t.r.mu.Unlock()
	t.r.ticks++
	for *buffer = append(*buffer, more...); len(*buffer) >= 4; {
		end := 4 + int(binary.BigEndian.Uint32(*buffer))
		if len(*buffer) < end {
			return
		}
		t.r.err = errors.Join(t.r.err, take(&kbin.Reader{Src: (*buffer)[4:end]}))
		*buffer = (*buffer)[end:]
	}
}

func (t *tap) exchange(c *call, partition int32) *Exchange {
	if c.partitions[partition] == nil {
		c.partitions[partition] = &Exchange{Broker: t.RemoteAddr().String(), Partition: partition, Sent: c.sent}
		t.r.exchanges = append(t.r.exchanges, c.partitions[partition])
	}
	return c.partitions[partition]
}

func (t *tap) request(frame *kbin.Reader) error {
	key, version, id := kmsg.Key(frame.Int16()), frame.Int16(), frame.Int32()
	if key != kmsg.ShareFetch && key != kmsg.ShareAcknowledge {
		return nil
	}
	frame.NullableString() // Skip the client id.
	kmsg.SkipTags(frame)
	request := key.Request()
	request.SetVersion(version)
	if err := request.ReadFrom(frame.Src); err != nil {
		return err
	}
	c := &call{response: request.ResponseKind(), sent: t.r.ticks, partitions: map[int32]*Exchange{}}
	t.open[id] = c
	switch q := request.(type) {
	case *kmsg.ShareFetchRequest:
		for _, topic := range q.Topics {
			for _, p := range topic.Partitions {
				for _, b := range p.AcknowledgementBatches {
					t.exchange(c, p.Partition).acknowledges(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	case *kmsg.ShareAcknowledgeRequest:
		for _, topic := range q.Topics {
			for _, p := range topic.Partitions {
				for _, b := range p.AcknowledgementBatches {
					t.exchange(c, p.Partition).acknowledges(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	}
	return nil
}

func (x *Exchange) acknowledges(first, last int64, types []int8) {
	for offset := first; offset <= last; offset++ {
		switch types[min(int(offset-first), len(types)-1)] {
		case accept:
			x.Accepts = append(x.Accepts, offset)
		case reject:
			x.Rejects = append(x.Rejects, offset)
		}
	}
}

func (t *tap) response(frame *kbin.Reader) error {
	id := frame.Int32()
	c := t.open[id]
	if c == nil {
		return nil
	}
	delete(t.open, id)
	kmsg.SkipTags(frame)
	if err := c.response.ReadFrom(frame.Src); err != nil {
		return err
	}
	switch r := c.response.(type) {
	case *kmsg.ShareFetchResponse:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				x := t.answered(c, p.Partition, p.AcknowledgeErrorCode)
				for _, acquired := range p.AcquiredRecords {
					for offset := acquired.FirstOffset; offset <= acquired.LastOffset; offset++ {
						x.Delivered = append(x.Delivered, offset)
					}
				}
			}
		}
	case *kmsg.ShareAcknowledgeResponse:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				t.answered(c, p.Partition, p.ErrorCode)
			}
		}
	}
	return nil
}

func (t *tap) answered(c *call, partition int32, ackCode int16) *Exchange {
	x := t.exchange(c, partition)
	x.Refused = ackCode == kerr.InvalidRecordState.Code
	if x.Answered, x.Confirmed = t.r.ticks, ackCode == 0 && len(x.Accepts)+len(x.Rejects) > 0; x.Confirmed {
		t.r.accepted += int64(len(x.Accepts))
	}
	return x
}
