package groupconsumer

import (
	"encoding/hex"
	"slices"
	"testing"

	"holdfast/internal/coordinator/effect"
)

func TestRecords_AreWhatTheFormatSays(t *testing.T) {
	g := New("g", 7)
	p := profile{Caller: Caller{ClientID: "c", Host: "/h", Principal: "U:a"}, rack: "r", topics: []string{"t"}, rebalanceTimeout: 5}
	h := currentAssignment{epoch: 7, previous: 6, revoking: []grant{{partition{TopicID: idOf("t"), Partition: 2}, 4}}}
	owned := h
	owned.ownedRevoking = true
	for i, r := range []effect.Record{g.record(), g.name.profileRecord("m", &p), g.name.assignmentRecord("m", &h),
		g.name.assignmentRecord("m", &owned)} {
		want := []string{
			"0003000167 0000" + "00000007" + "00",
			"000500016700016d 0000" + "00" + "0272" + "0263" + "032f68" + "020274" + "00" + "00000005" + "00" + "01904e0404553a61",
			"000800016700016d 0000" + "00000007" + "00000006" + "01" + "01" +
				"0274000000000000000000000000000000" + "0200000002" + "01904e050200000004" + "00",
			"000800016700016d 0000" + "00000007" + "00000006" + "01" + "01" +
				"0274000000000000000000000000000000" + "0200000002" + "01904e050200000004" + "01914e0101",
		}[i]
		if got := hex.EncodeToString(r.Key) + " " + hex.EncodeToString(r.Value); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// Unlike compaction, the loss of a batch can leave records that contradict each other. The group must still load
// and converge.
func TestReplay_AGroupRecoversFromTheLossOfAnyBatch(t *testing.T) {
	c, members := stableGroup(t, 1, 4, true)
	b := c.enter(t, joining("b", "t"))
	c.settle(t, members[0], b)
	c.send(t, members[0], beating(members[0].id, epochLeave))
	c.settle(t, b)
	for lost := range c.batches {
		w := newWorld(1, applyRecord)
		w.batches = slices.Delete(slices.Clone(c.batches), lost, lost+1)
		w.reload(t)
		if err := w.check(); err != nil {
			t.Errorf("without batch %d: %v", lost, err)
		}
		if err := w.converge(); err != nil {
			t.Errorf("without batch %d: %v", lost, err)
		}
	}
}

// A record that replay accepts causes no later failure, and the loaded group can be written and replayed again.
func FuzzReplay(f *testing.F) {
	w := newWorld(3, applyRecord)
	for range 60 {
		if err := w.act(); err != nil {
			f.Fatal(err)
		}
	}
	log := slices.Concat(w.batches...)
	for _, r := range log {
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if !HandlesKey(key) {
			return
		}
		w := newWorld(1, applyRecord)
		g, err := w.replayed(append(slices.Clone(log), effect.Record{Key: key, Value: value}), applyRecord)
		if err != nil {
			return
		}
		w.g = g
		w.pass(1)
		if err := w.check(); err != nil {
			t.Fatal(err)
		}
		records := []effect.Record{g.record()}
		w.do(func(s *Step) {
			g.Describe(s)
			for _, m := range g.ordered() {
				records = append(records, g.changes(nil, m)...)
			}
		})
		if _, err := w.replayed(records, applyRecord); err != nil {
			t.Fatal(err)
		}
	})
}

// Parsing a classic member's subscription or assignment bytes never yields a partition that does not exist.
func FuzzEmbedded(f *testing.F) {
	known := topics{"t": 2}
	held := []partition{{TopicID: idOf("t"), Partition: 1}}
	f.Add(classicMetadata([]string{"t"}, held)[0].Metadata)
	f.Add(embeddedAssignment(&member{currentAssignment: currentAssignment{assigned: grantsOf(held, 1)}}, known))
	f.Fuzz(func(t *testing.T, b []byte) {
		sub, _ := readSubscription(b, known)
		assigned, _ := readAssignment(b, known)
		for _, p := range slices.Concat(sub.owned, assigned) {
			if p.TopicID != idOf("t") || p.Partition < 0 || p.Partition > 1 {
				t.Fatalf("%v does not exist", p)
			}
		}
	})
}
