package producer_test

import (
	"runtime"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/producer"
)

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// Bytes must not underestimate the heap that producer state uses, and evicting producers must free that memory.
func TestBytes_CoverTheHeap(t *testing.T) {
	const tables = 10
	for batches, most := range map[int]int64{1: 152, 5: 280} {
		before := heapBytes()
		var all []*producer.Table
		for range tables {
			table := producer.New()
			for n := range batches * producer.ProducersMax {
				add(table, data(kafka.ProducerID(n/batches), 0, kafka.Sequence(n%batches), 1), kafka.Timestamp(n/batches))
			}
			all = append(all, table)
		}
		real, counted := (heapBytes()-before)/tables/producer.ProducersMax, all[0].Bytes()/producer.ProducersMax
		t.Logf("%d batches: %d bytes for each producer, counted as %d", batches, real, counted)
		if real > counted || counted > most {
			t.Errorf("a producer with %d batches takes %d bytes and counts as %d, want at most %d", batches, real, counted, most)
		}
		for _, table := range all {
			table.Shed(producer.ProducersMax-11, 0)
		}
		if left := heapBytes() - before; left > 256<<10 || all[0].Bytes() != 10*counted {
			t.Errorf("10 producers in each table take %d bytes, and count as %d", left, all[0].Bytes())
		}
		runtime.KeepAlive(all)
	}
}

func TestShed_WhoStays(t *testing.T) {
	// Producer n writes at offset n and time 100+n. Producer 1 leaves its transaction open, and producer 2 ends its
	// transaction at offset 5.
	table := producer.New()
	for id := range kafka.ProducerID(5) {
		h := data(id, 0, 0, 1)
		if id == 1 || id == 2 {
			h.Attributes = 0x10
		}
		add(table, h, 100+kafka.Timestamp(id))
	}
	marker := data(2, 0, kafka.NoSequence, 1)
	marker.BaseOffset = 5
	table.ApplyEndTxn(marker, record.EndTxn{}, 105)
	loaded, err := producer.DecodeWindow(table.EncodeWindow(), 1000)
	if err != nil || loaded.Bytes() != table.Bytes() {
		t.Fatalf("the loaded table counts %d bytes of %d: %v", loaded.Bytes(), table.Bytes(), err)
	}
	for _, c := range []struct {
		table *producer.Table
		since kafka.Timestamp
		old   kafka.Offset
		stay  []kafka.ProducerID
	}{
		{table, 99, 0, []kafka.ProducerID{0, 1, 2, 3, 4}},
		{table, 103, 0, []kafka.ProducerID{1, 2, 4}},
		{table, 105, 0, []kafka.ProducerID{1}},
		{loaded, 105, 0, []kafka.ProducerID{0, 1, 2, 3, 4}},
		{loaded, 105, 4, []kafka.ProducerID{1, 2, 4}},
		{loaded, 105, 5, []kafka.ProducerID{1, 2}},
		{loaded, 105, 6, []kafka.ProducerID{1}},
	} {
		after := c.table.Clone()
		n := after.Shed(c.since, c.old)
		var stay []kafka.ProducerID
		for _, p := range after.Producers() {
			stay = append(stay, p.ID)
		}
		if !slices.Equal(stay, c.stay) || n != 5-len(stay) {
			t.Errorf("silent since %d, old below %d: %d go and %v stay, want %v", c.since, c.old, n, stay, c.stay)
		}
		if _, err := decide(after, data(0, 0, 1, 1)); err != nil {
			t.Errorf("silent since %d, old below %d: producer 0 cannot go on: %v", c.since, c.old, err)
		}
	}
}
