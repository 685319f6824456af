package api

import (
	"testing"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/wire"
)

func TestRequestHead_TellsAConsumersOffsetFetch(t *testing.T) {
	member := "member"
	named := wire.OffsetFetchRequestGroup{Group: "g", MemberID: &member, Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: "t"}}}
	consumer := wire.OffsetFetchRequest{Group: "g", Topics: []wire.OffsetFetchRequestTopic{{Topic: "t"}},
		Groups: []wire.OffsetFetchRequestGroup{named}}
	all := wire.OffsetFetchRequest{Group: "g", Groups: []wire.OffsetFetchRequestGroup{{Group: "g"}}}
	several := wire.OffsetFetchRequest{Group: "g", Groups: []wire.OffsetFetchRequestGroup{named, {Group: "h"}}}
	for version := int16(2); version <= 10; version++ {
		for q, want := range map[*wire.OffsetFetchRequest]bool{&consumer: true, &all: false, &several: false} {
			h := requestHead{Reader: bin.NewReader(q.Append(nil, version)), flexible: wire.Flexible(wire.KeyOffsetFetch, version)}
			if got := h.namesTopicsOfOneGroup(version); got != want {
				t.Errorf("version %d of %+v: %v, want %v", version, q, got, want)
			}
		}
	}
}

func FuzzRequestHead(f *testing.F) {
	f.Add([]byte{0, 0, 0, 1, 0, 1, 'c', 0, 0xff, 0xff, 0xff, 0xff, 0x0f}, true)
	f.Fuzz(func(t *testing.T, head []byte, flexible bool) {
		h := requestHead{Reader: bin.NewReader(head), flexible: flexible, size: len(head)}
		h.skipHeader()
		again := h
		again.namesTopicsOfOneGroup(9)
		if n := h.count(); n < 0 || n > int64(len(head)) {
			t.Errorf("%d entries in %d bytes", n, len(head))
		}
	})
}
