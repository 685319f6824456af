package worlds_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vnet"
)

const sourceName = "source"

// source is the single-broker cluster that mirror links read from. It never suffers a fault that loses records.
type source struct{ *site }

// responseFaults controls how a source's responses are altered on their way to a mirror link.
type responseFaults struct {
	// empty makes fetches succeed without records, like those of a Kafka cluster with slow tiered storage.
	empty atomic.Bool
	// delay is added to each response, whose contents may be stale when it arrives.
	delay atomic.Int64
}

// linkTo returns a feature's prepare function, which configures the named link and starts the source unless it is
// running already.
func linkTo(name string) func(*world) []string {
	return func(w *world) []string {
		if w.source == nil {
			w.source = &source{site: w.newSite(sourceName, 1)}
			w.source.start()
		}
		return []string{"mirror.link." + name + ".bootstrap.servers", w.source.addresses[0]}
	}
}

func cutSource(w *world, b faultTarget) func() {
	return w.cut(hostsOf(w.source.brokers...), oneOf(b.dice, hostsOf(b.broker), hostsOf(w.main.members()...)))
}

func powerCutSource(w *world, b faultTarget) func() {
	w.source.broker(0).PowerCut(b.dice.Uint64())
	return w.source.startMissing
}

func emptyAnswers(w *world, _ faultTarget) func() {
	w.answers.empty.Store(true)
	return func() { w.answers.empty.Store(false) }
}

func lateAnswers(w *world, b faultTarget) func() {
	w.answers.delay.Store(int64(between(b.dice, 100*time.Millisecond, 200*time.Millisecond) << b.dice.IntN(7)))
	return func() { w.answers.delay.Store(0) }
}

// sourceNet is a broker's network on which the source's responses can be emptied or delayed.
type sourceNet struct {
	vnet.Net
	w *world
}

func (n sourceNet) Dial(address string, timeout time.Duration) (net.Conn, error) {
	conn, err := n.Net.Dial(address, timeout)
	if err != nil || !strings.HasPrefix(address, sourceName) {
		return conn, err
	}
	return &emptyingConn{Conn: conn, w: n.w}, nil
}

// emptyingConn delays responses and removes the records from Fetch responses. It assumes that each Write is one
// whole request.
type emptyingConn struct {
	net.Conn
	w       *world
	fetches sync.Map // fetches maps the correlation id of each pending Fetch to its version.
	unread  bytes.Buffer
}

func (c *emptyingConn) Write(frame []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(frame[4:])) == kmsg.Fetch {
		c.fetches.Store(binary.BigEndian.Uint32(frame[8:]), int16(binary.BigEndian.Uint16(frame[6:])))
	}
	return c.Conn.Write(frame)
}

func (c *emptyingConn) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		answer, err := c.nextAnswer()
		if err != nil {
			return 0, err
		}
		c.unread.Write(binary.BigEndian.AppendUint32(nil, uint32(len(answer))))
		c.unread.Write(answer)
	}
	return c.unread.Read(p)
}

func (c *emptyingConn) nextAnswer() ([]byte, error) {
	var size uint32
	if err := binary.Read(c.Conn, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	answer := make([]byte, size)
	if _, err := io.ReadFull(c.Conn, answer); err != nil {
		return nil, err
	}
	version, isFetch := c.fetches.LoadAndDelete(binary.BigEndian.Uint32(answer))
	<-time.After(time.Duration(c.w.answers.delay.Load()))
	if !isFetch || !c.w.answers.empty.Load() {
		return answer, nil
	}
	const header = 5 // the correlation id and an empty list of tagged fields
	fetched := kmsg.FetchResponse{Version: version.(int16)}
	c.w.must(fetched.ReadFrom(answer[header:]))
	for _, t := range fetched.Topics {
		for i := range t.Partitions {
			t.Partitions[i].RecordBatches = []byte{}
		}
	}
	<-time.After(500 * time.Millisecond) // Kafka waits this long for its tiered storage.
	return fetched.AppendTo(answer[:header:header]), nil
}
