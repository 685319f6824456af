package errorcodes_test

import (
	"context"
	"reflect"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// placedCode is an error code at its place in a response.
type placedCode struct{ place, name string }

// codesIn returns the error codes in a part of a response. Clients ignore what is below a struct that has an error.
func codesIn(place string, v reflect.Value) (codes []placedCode) {
	if code := v.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
		return []placedCode{{place, kafka.ErrorCode(code.Int()).Error()}}
	}
	for i := range v.NumField() {
		if list := v.Field(i); list.Kind() == reflect.Slice && list.Type().Elem().Kind() == reflect.Struct {
			for j := range list.Len() {
				codes = append(codes, codesIn(place+"."+v.Type().Field(i).Name, list.Index(j))...)
			}
		}
	}
	return codes
}

// observed is what the probes of a cluster have received.
type observed struct {
	mu       sync.Mutex
	answered map[int16]bool // by API key
	codes    map[placedCode]int
}

// add records a response, and reports whether it is free of errors.
func (o *observed) add(r kmsg.Response) bool {
	codes := codesIn(kmsg.NameForKey(r.Key()), reflect.ValueOf(r).Elem())
	o.mu.Lock()
	defer o.mu.Unlock()
	o.answered[r.Key()] = true
	for _, c := range codes {
		o.codes[c]++
	}
	return len(codes) == 0
}

// probe is a client of one broker, which it keeps whichever broker is the leader or the coordinator.
type probe struct {
	broker  *brokertest.Broker
	topicID [16]byte
	seen    *observed
	conn    *brokertest.Conn
	round   int
}

const (
	// probePause is shorter than a round trip between the brokers, so that a probe meets every load of a coordinator.
	probePause = 150 * time.Millisecond
	// clientTimeout is the default request.timeout.ms of the Java client.
	clientTimeout = 30 * time.Second
)

// repeat runs a script until the context ends.
func (p *probe) repeat(ctx context.Context, s script) {
	defer p.disconnect()
	for ; clock.Wait(ctx, clock.Real{}, probePause, nil); p.round++ {
		s(p)
	}
}

func (p *probe) disconnect() {
	if p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}

// send returns the response to q, or nil if the response has an error or the connection fails.
func (p *probe) send(q kmsg.Request) kmsg.Response {
	if p.conn == nil {
		socket, err := p.broker.Cluster.World.Network.Host("probe").Dial(p.broker.Address(), time.Second)
		if err != nil {
			return nil
		}
		p.conn = &brokertest.Conn{Socket: socket}
	}
	var r kmsg.Response
	_, err := p.conn.Socket.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 0))
	if err == nil {
		r, err = p.conn.Receive(q, clientTimeout)
	}
	if err != nil {
		p.disconnect()
		return nil
	}
	if !p.seen.add(r) {
		return nil
	}
	return r
}
