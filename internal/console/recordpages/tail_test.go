package recordpages

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/ops/scan"
	"holdfast/internal/serving/admin"
)

const lookPattern = `href="([^"]*)">Look through`

// leaderFault makes the console's requests of one kind to one broker fail, or stay unanswered.
type leaderFault struct {
	address string
	key     kmsg.Key
	hangs   bool
}

type faultyHost struct {
	admin.Host
	fault *atomic.Pointer[leaderFault]
}

func (h faultyHost) Dial(ctx context.Context, address string, who admin.User, from netip.AddrPort) (net.Conn, error) {
	conn, err := h.Host.Dial(ctx, address, who, from)
	if err != nil {
		return nil, err
	}
	return faultyConn{conn, address, h.fault}, nil
}

type faultyConn struct {
	net.Conn
	address string
	fault   *atomic.Pointer[leaderFault]
}

func (c faultyConn) Write(request []byte) (int, error) {
	switch f := c.fault.Load(); {
	case f == nil || f.address != c.address || f.key != kmsg.Key(binary.BigEndian.Uint16(request[4:])):
		return c.Conn.Write(request)
	case f.hangs:
		return len(request), nil
	}
	return 0, net.ErrClosed
}

func TestTail_OmitsNothingBecauseOfALeaderThatFails(t *testing.T) {
	t.Parallel()
	var fault atomic.Pointer[leaderFault]
	shared := start(t, consoletest.Options{Brokers: 2, Host: func(h admin.Host) admin.Host { return faultyHost{h, &fault} }}, time.Hour)
	for topic, c := range map[string]struct {
		leaderFault
		others int // others is the number of records that the healthy partition gets at once.
	}{"hangs": {leaderFault{key: kmsg.ListOffsets, hangs: true}, 2 * pageRecords}, "no-fetch": {leaderFault{key: kmsg.Fetch}, 1}} {
		t.Run(topic, func(t *testing.T) {
			f := fixture{shared.Cluster, t, shared.b}
			f.create(topic, 2)
			opened, err := scan.OpenTopic(t.Context(), f.Client, topic)
			f.must(err)
			page, cl := f.page("/topics/"+topic+"/records?live=1"), f.producer()
			c.address = f.Addresses[opened.Partitions[1].Leader-1]
			fault.Store(&c.leaderFault)
			f.produce(cl, &kgo.Record{Topic: topic, Partition: 1, Key: []byte("delayed")})
			var keys, links []string
			produceOthers := func() { f.produce(cl, numbered(topic, 1, c.others)...) }
			f.listen(page, func(e event) bool {
				keys, links = append(keys, found(keyPattern, e.HTML)...), append(links, found(lookPattern, e.HTML)...)
				if produceOthers != nil && strings.Contains(e.HTML, "1 partition cannot be read") {
					produceOthers()
					produceOthers = nil
				}
				if len(keys) == c.others {
					fault.Store(nil)
				}
				return len(links) == 0 && !slices.Contains(keys, "delayed")
			})
			if len(keys) != c.others+1 || len(links) > 0 {
				t.Errorf("the tail shows %d records and links to %q, want %d and no link", len(keys), links, c.others+1)
			}
		})
	}
}

func TestTail_SaysWhatItLacksOfALeaderThatWasSilentAtItsStart(t *testing.T) {
	t.Parallel()
	f := start(t, consoletest.Options{}, time.Hour)
	f.create("news", 2)
	f.produce(f.producer(), &kgo.Record{Topic: "news", Key: []byte("shown")},
		&kgo.Record{Topic: "news", Partition: 1, Key: []byte("lacking")})
	seen := scan.Cursor{{Partition: 0}, {Partition: 1, From: -1, To: -1}}
	var all string
	f.listen(f.page("/topics/news/records?live=1&time=2200-01-01&cursor="+seen.String()), func(e event) bool {
		all += e.HTML
		return !strings.Contains(e.HTML, "data-resume") || strings.Contains(e.HTML, "cannot be read")
	})
	links := found(lookPattern, all)
	if !strings.Contains(all, "1 partition could not be read when the tail began") || len(links) != 1 {
		t.Fatalf("the tail has sent %s, want a note about one partition with a link", all)
	}
	if keys := found(keyPattern, all+f.page(links[0]).Body); !slices.Equal(keys, []string{"shown", "lacking"}) {
		t.Errorf("the tail and its link have %q, want both records", keys)
	}
}
