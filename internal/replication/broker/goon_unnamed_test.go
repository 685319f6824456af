package broker_test

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/replication/broker"
	"holdfast/internal/storage/log"
)

// The health report points the operator to GoOn for every corrupt segment. GoOn must therefore also report
// corruption that only the segment's checksum reveals, while every batch CRC is valid.
func TestGoOn_TellsOfCorruptionWithoutOffsets(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		const sumAt, summedFrom = 17, 21
		batch := content(t, r.partition(id))[0]
		batch[len(batch)/2] ^= 1
		binary.BigEndian.PutUint32(batch[sumAt:], crc32.Checksum(batch[summedFrom:], crc32.MakeTable(crc32.Castagnoli)))
		if err := r.ground.Disk.Corrupt(r.file(0), 0, batch); err != nil {
			t.Fatal(err)
		}
		<-time.After(30 * time.Second)
		synctest.Wait()
		if len(r.Corrupt()) != 1 {
			t.Fatalf("corrupt %v: the scrub has not found it", r.Corrupt())
		}
		for _, do := range []bool{false, true} {
			_, err := r.GoOn(t.Context(), id, broker.Decision{Reason: "burnt"}, do)
			if _, isCorrupt := errors.AsType[*log.CorruptionError](err); !isCorrupt {
				t.Errorf("do %v: %v", do, err)
			}
		}
	})
}
