package archivestore_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/objects"
)

// slowStore is a store that delays every read. Objects in `lost` cannot be read but are still listed.
type slowStore struct {
	memStore
	delay time.Duration
	lost  map[string]bool
	reads atomic.Int64
}

func (d *slowStore) Get(ctx context.Context, name string, from int64, most int) ([]byte, error) {
	d.reads.Add(1)
	<-time.After(d.delay)
	if d.lost[name] {
		return nil, objects.Errorf(objects.Missing, "no %s", name)
	}
	return d.memStore.Get(ctx, name, from, most)
}

// pointsFixture is an archive in which restore point n finished at time n.
type pointsFixture struct {
	*sample
	store  *slowStore
	reader *archivestore.Reader
}

func pointID(n int) meta.PointID { return meta.PointID{Generation: 1, Number: int64(n), Random: 7} }

func numberedPath(n int) string {
	return archiveID + "/" + archive.PointName(pointID(n), archive.KindPoint)
}

// withPoints creates an archive with the given number of restore points. Each of their topics has the sample's
// records.
func withPoints(t *testing.T, points int, topicsIn func(n int) map[byte]string) pointsFixture {
	s := newSample(t)
	must(t, s.PutOwnership(ctx, archive.KindClaim, 1, 7, kafka.ClusterID{1}))
	for n := 1; n <= points; n++ {
		p := &archive.Point{Head: archive.Head{Finished: kafka.Timestamp(n)}}
		for id, name := range topicsIn(n) {
			topic := archive.Topic{ID: archive.TopicID{id}, Name: name, Partitions: []archive.Partition{s.part}}
			p.Body.Topics = append(p.Body.Topics, topic)
			s.mem[archiveID+"/"+archive.TopicID{id}.String()+"/0/object"] = nil
		}
		must(t, s.PutPoint(ctx, pointID(n), p))
	}
	store := &slowStore{memStore: s.mem, lost: map[string]bool{}}
	return pointsFixture{s, store, &archivestore.Reader{Store: store, Clock: clock.Real{}}}
}

func onlyOrders(int) map[byte]string { return map[byte]string{1: "orders"} }

func TestChoose_PassesOverUnreadablePointsAndNamesThem(t *testing.T) {
	const points = 6
	s := withPoints(t, points, onlyOrders)
	for lost := range 1 << points {
		for at := 1; at <= points; at++ {
			want, passed := 0, 0
			for n := 1; n <= points; n++ {
				s.store.lost[numberedPath(n)] = lost>>(n-1)&1 == 1
			}
			for n := 1; n <= points && (n <= at || s.store.lost[numberedPath(n)]); n++ {
				if passed++; !s.store.lost[numberedPath(n)] {
					want, passed = n, 0
				}
			}
			reader := &archivestore.Reader{Store: s.store, Clock: clock.Real{}}
			choice := archivecall.Choice{Time: kafka.Timestamp(at), SkipUnreadable: true}
			c, err := reader.Choose(ctx, choice, archiveID, []string{"orders"})
			if want == 0 && !archivestore.IsDamage(err) || want > 0 && (err != nil || c.ID != pointID(want) || len(c.Skipped) != passed) {
				t.Fatalf("lost %06b, time %d: want point %d behind %d; got %+v, %v", lost, at, want, passed, c, err)
			}
			choice.SkipUnreadable = false
			if _, err := reader.Choose(ctx, choice, archiveID, nil); archivestore.IsDamage(err) != (passed > 0) {
				t.Fatalf("lost %06b, time %d: a caller that cannot tell of %d points gets %v", lost, at, passed, err)
			}
		}
	}
}

func TestList_HasPagesAndThePointsThatTheStoreHasLost(t *testing.T) {
	s := withPoints(t, 5, onlyOrders)
	s.store.lost[numberedPath(5)] = true
	var got []string
	for page := (archivecall.Page{Most: 2}); len(got) < 10; {
		a := s.reader.Handle(ctx, archivecall.Call{Kind: archivecall.List, Page: page}, archiveID)
		for _, p := range slices.Backward(a.Points) {
			got, page.Before = append(got, fmt.Sprint(p.Point[2:3], " ", p.Error != nil, " ", a.Earlier)), p.Point
		}
		if a.Earlier == 0 {
			break
		}
	}
	if want := []string{"5 true 3", "4 false 3", "3 false 1", "2 false 1", "1 false 0"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestNamesakes_AreFoundInTheirLastPointsWithFewReads(t *testing.T) {
	const points = 500
	s := withPoints(t, points, func(n int) map[byte]string {
		topics := map[byte]string{9: "steady"}
		switch {
		case n <= 123:
			topics[1] = "orders"
		case n > 200 && n <= 311:
			topics[2] = "orders"
		case n > 400:
			topics[3] = "orders"
		}
		return topics
	})
	c, err := s.reader.Choose(ctx, archivecall.Choice{}, archiveID, nil)
	must(t, err)
	for name, want := range map[string]string{"orders": "2 in 311,1 in 123,", "steady": ""} {
		s.store.reads.Store(0)
		others, err := c.SameNameTopics(ctx, clock.Real{}, map[string]bool{name: true})
		got := ""
		for _, x := range others.Topics {
			got += fmt.Sprint(x.ID[0], " in ", int64(x.Finished), ",")
		}
		if reads := s.store.reads.Load(); err != nil || got != want || others.Partial || reads > 50 {
			t.Errorf("%s: %q after %d reads, unsure: %t, %v", name, got, reads, others.Partial, err)
		}
	}
	if c, err := s.reader.Choose(ctx, archivecall.Choice{TopicID: archive.TopicID{2}}, archiveID, []string{"orders"}); err != nil ||
		c.ID != pointID(311) {
		t.Errorf("by its id: %+v, %v", c, err)
	}
	for n := 201; n <= 311; n++ {
		s.store.lost[numberedPath(n)] = true
	}
	if others, err := c.SameNameTopics(ctx, clock.Real{}, map[string]bool{"orders": true}); err != nil || !others.Partial {
		t.Errorf("with a topic that only unreadable points have: %+v, %v", others, err)
	}
}

func (s pointsFixture) verify(t *testing.T) (all archivecall.VerifyResult) {
	for call := (archivecall.Call{Kind: archivecall.Verify, Choice: archivecall.Choice{Point: pointID(1).String()}}); !all.Done; {
		a := s.reader.Handle(ctx, call, archiveID)
		if a.Error != nil {
			t.Fatal(a.Error)
		}
		v := a.Verified
		all.Partitions, all.Records, all.Done, call.Position = all.Partitions+v.Partitions, all.Records+v.Records, v.Done, v.Next
		all.Damaged, all.FailedReads = append(all.Damaged, v.Damaged...), append(all.FailedReads, v.FailedReads...)
	}
	return all
}

func TestVerify_NamesEveryDamagedObject(t *testing.T) {
	chunk := func(from uint64) string { return archive.Name(sampleVersion, from, archive.KindChunk) }
	page, manifest := archive.Name(sampleVersion, 1, archive.KindPage), archive.Name(sampleVersion, 1, archive.KindManifest)
	for _, c := range []struct {
		lost    []string
		offsets []string
		records int64
	}{
		{nil, nil, 12},
		{[]string{chunk(0), chunk(8)}, []string{"0 to 3", "8 to 11"}, 4},
		{[]string{page}, []string{"0 to 7"}, 4},
		{[]string{page, chunk(8)}, []string{"0 to 7", "8 to 11"}, 0},
		{[]string{manifest}, []string{"0 to 11"}, 0},
	} {
		s := withPoints(t, 1, onlyOrders)
		for _, name := range c.lost {
			s.store.lost[s.path(name)] = true
		}
		v := s.verify(t)
		if len(v.Damaged) != len(c.lost) || v.Records != c.records || v.Partitions != 1 {
			t.Fatalf("without %q: %+v", c.lost, v)
		}
		for i, name := range c.lost {
			if text := v.Damaged[i].Text; !strings.Contains(text, name) || !strings.Contains(text, c.offsets[i]) ||
				!strings.Contains(v.FailedReads[i].Err.Error(), name) {
				t.Errorf("without %s: %s, %+v", name, text, v.FailedReads[i])
			}
		}
	}
}

func TestVerify_ReadsSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, readsEach = 200, 5
		s := withPoints(t, 1, onlyOrders)
		topic := archive.Topic{ID: archive.TopicID(s.partition.TopicID), Name: "orders", Partitions: []archive.Partition{s.part}}
		must(t, s.PutPoint(ctx, pointID(1), &archive.Point{Body: archive.Body{Topics: slices.Repeat([]archive.Topic{topic}, partitions)}}))
		s.store.delay = 30 * time.Millisecond
		began := time.Now()
		v := s.verify(t)
		took, oneByOne := time.Since(began), partitions*readsEach*s.store.delay
		if v.Records != 12*partitions || v.Partitions != partitions || took > oneByOne/6 {
			t.Errorf("%+v after %v", v, took)
		}
	})
}

func TestVerify_ReadsALargeChunkOnceInSeveralCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 14
		s := withPoints(t, 1, onlyOrders)
		var chunk []byte
		var blocks []archive.Block
		for base := range kafka.Offset(count) {
			b := record.NewBuilder(record.Options{BaseOffset: base})
			b.Append(1000, nil, make([]byte, archive.BlockBytes))
			batch, err := b.Build(nil)
			must(t, err)
			h, err := record.ParseHeader(batch)
			must(t, err)
			chunk = append(chunk, batch...)
			blocks = append(blocks, archive.BlockOf(chunk, len(chunk)-len(batch), []record.Header{h}))
		}
		content, e := archive.Seal(chunk, blocks, count)
		e.Name = archive.Name(sampleVersion, 99, archive.KindChunk)
		s.mem[s.path(e.Name)] = content
		part := archive.Partition{To: count, Manifest: s.listing(archive.ChunkList{Chunks: []archive.Entry{e}}, archive.KindManifest)}
		topic := archive.Topic{ID: archive.TopicID(s.partition.TopicID), Name: "orders", Partitions: []archive.Partition{part}}
		must(t, s.PutPoint(ctx, pointID(1), &archive.Point{Body: archive.Body{Topics: []archive.Topic{topic}}}))
		s.store.delay = time.Second
		if v := s.verify(t); v.Records != count || v.Partitions != 1 || len(v.Damaged) > 0 {
			t.Errorf("%+v", v)
		}
		content[4*archive.BlockBytes+5000]++
		if v := s.verify(t); v.Records != count-3 || len(v.Damaged) != 1 || !strings.Contains(v.Damaged[0].Text, "3 to 5") {
			t.Errorf("with an altered block: %+v", v)
		}
	})
}
