package tierread_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

func inBubble(t *testing.T, cacheBytes int, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) { test(t, newRig(t, cacheBytes)) })
}

// addRandom appends chunks of random shapes, and returns the offsets of their records.
func (r *rig) addRandom(dice *rand.Rand, chunks int) (offsets []kafka.Offset) {
	for range chunks {
		blocks, size := make([]string, 1+dice.IntN(4)), 10
		for i := range blocks {
			for range 1 + dice.IntN(5) {
				blocks[i] += string("r--"[dice.IntN(3)])
			}
		}
		if dice.IntN(25) == 0 {
			size = 400 << 10
		}
		for i, kind := range strings.Join(blocks, "") {
			if kind == 'r' {
				offsets = append(offsets, r.end+kafka.Offset(i))
			}
		}
		r.addChunks(1, size, blocks...)
	}
	return offsets
}

func TestRead_ReturnsEveryRecordOfAnyRangeOnce(t *testing.T) {
	inBubble(t, 4<<20, func(t *testing.T, r *rig) {
		dice := rand.New(rand.NewPCG(1, 2))
		all := r.addRandom(dice, 150)
		for range 30 {
			q := r.request(dice.IntN(2), kafka.Offset(dice.Int64N(int64(r.end))))
			q.To, q.MaxBytes = q.From+1+kafka.Offset(dice.Int64N(int64(r.end-q.From))), 1<<dice.IntN(23)
			want := slices.DeleteFunc(slices.Clone(all), func(o kafka.Offset) bool { return o < q.From || o >= q.To })
			if got, _, err := r.consume(q); err != nil || !slices.Equal(got, want) {
				t.Fatalf("[%d, %d) in reads of %d bytes has %v, %v; want %v", q.From, q.To, q.MaxBytes, got, err, want)
			}
		}
	})
}

func TestRead_PassesMoreEmptyChunksThanTheCacheKeeps(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1, 10, "r-")
		r.addChunks(200, 10, "-")
		r.addChunks(1, 10, "-r-")
		if got, _, err := r.consume(r.request(0, 0)); err != nil || !slices.Equal(got, []kafka.Offset{0, 203}) {
			t.Errorf("read %v, %v", got, err)
		}
	})
}

func TestRead_ServesNothingAtOrAboveEvictable(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1, 10, "rrrr")
		source := *r.source.Load()
		source.Evictable = 2
		r.source.Store(&source)
		if got, _, err := r.consume(r.request(0, 0)); err == nil || len(got) != 2 {
			t.Errorf("read %v, %v; want two records and an error", got, err)
		}
		r.publish()
		if got, _, err := r.consume(r.request(0, 2)); err != nil || len(got) != 2 {
			t.Errorf("after Evictable has risen, read %v, %v", got, err)
		}
	})
}

func TestRead_FailsWhileTheStoreIsDownAndThenGoesOn(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(3, 10, "r")
		r.store.change(func() { r.store.isDown = true })
		if got := r.await(r.request(0, 0)); got.Err == nil || len(r.Failures()) != 1 || r.Stats().Errors != 1 {
			t.Errorf("the read has %+v, with the failures %v and %+v", got, r.Failures(), r.Stats())
		}
		r.store.change(func() { r.store.isDown = false })
		time.Sleep(2 * time.Second)
		if got, _, err := r.consume(r.request(0, 0)); err != nil || len(got) != 3 || len(r.damaged) > 0 {
			t.Errorf("read %v, %v, with the damage %v", got, err, r.damaged)
		}
		time.Sleep(time.Minute)
		if s := r.Stats(); s.CacheBytes != 0 || len(r.Failures()) > 0 {
			t.Errorf("an idle reader has %+v and the failures %v", s, r.Failures())
		}
	})
}

func TestRead_FailsAfterTenSilentSecondsButKeepsTheDownload(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1, 10, "r")
		stall, began := make(chan struct{}), time.Now()
		r.store.change(func() { r.store.stall = stall })
		got := r.await(r.request(0, 0))
		if took := time.Since(began); got.Err == nil || took < 10*time.Second || took > 11*time.Second || r.Stats().WaitingReads != 1 {
			t.Errorf("after %v the read has %+v, with %+v", took, got, r.Stats())
		}
		close(stall)
		synctest.Wait()
		if got := r.await(r.request(0, 0)); got.End != 1 || r.Stats().Downloads != 2 {
			t.Errorf("the read has %+v, with %+v", got, r.Stats())
		}
	})
}

func TestRead_StopsAtDamageAndReportsIt(t *testing.T) {
	for name, damage := range map[string]func([]byte) func() []byte{
		"missing":   func([]byte) func() []byte { return nil },
		"truncated": func(b []byte) func() []byte { return func() []byte { return b[:10] } },
		"flipped": func(b []byte) func() []byte {
			return func() []byte { return slices.Concat(b[:70], []byte{^b[70]}, b[71:]) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, func(t *testing.T, r *rig) {
				r.addChunks(5, 10, "rr")
				bad := r.chunks[3].Name
				r.store.change(func() { r.store.objects[bad] = damage(r.store.objects[bad]()) })
				got, _, err := r.consume(r.request(0, 0))
				if synctest.Wait(); err == nil || len(got) != 6 || !slices.Equal(r.damaged, []string{bad}) {
					t.Errorf("read %v, %v, with the damage %v", got, err, r.damaged)
				}
				if failed := r.Failures(); len(failed) != 1 || !strings.HasPrefix(failed[0].Text(), "offsets 6 to 7: ") {
					t.Errorf("the failures are %v", failed)
				}
				if got, _, err := r.consume(r.request(0, 8)); err != nil || len(got) != 2 {
					t.Errorf("behind the damage, read %v, %v", got, err)
				}
			})
		})
	}
}

func TestRead_FollowsARepairWithoutReportingTheOldChunk(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(3, 10, "r")
		r.await(r.request(0, 0))
		old := r.chunks[2].Name
		r.chunks[2].Name = r.put(archive.KindChunk, r.store.objects[old])
		r.publish()
		r.store.change(func() { r.store.objects[old] = nil })
		got := r.await(r.request(0, 2))
		if synctest.Wait(); got.Err != nil || got.End != 3 || len(r.damaged) > 0 {
			t.Errorf("the read has %+v, with the damage %v", got, r.damaged)
		}
	})
}

func TestRead_KeepsToTheRateLimitWithoutErrors(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(6, 100_000, "r")
		r.rate.Store(5000)
		began := time.Now()
		_, _, err := r.consume(r.request(0, 0))
		if took := time.Since(began); err != nil || took < 99*time.Second || took > 103*time.Second {
			t.Errorf("the sixth download of 100 kB ended after %v, with %v", took, err)
		}
	})
}

func TestRead_ReadsAheadOfAConsumerThatKeepsUp(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1000, 10, "r")
		began := time.Now()
		r.consumeAll(1)
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("1,000 small chunks took %v", took)
		}
	})
}

func TestRead_ReadersTakeTurnsInASmallCache(t *testing.T) {
	inBubble(t, 2<<20, func(t *testing.T, r *rig) {
		r.addChunks(4, 100_000, "rr")
		served, peak := r.consumeAll(50)
		if downloaded := r.store.bytes.Load(); downloaded > served*11/10 || peak > 2<<20+256<<10 {
			t.Errorf("%d bytes were downloaded to serve %d, with up to %d in the cache", downloaded, served, peak)
		}
	})
}

func TestRead_AbandonedDownloadsMakeRoom(t *testing.T) {
	inBubble(t, 150_000, func(t *testing.T, r *rig) {
		r.addChunks(1, 50_000, "rr")
		half := r.request(0, 0)
		half.MaxBytes = 1
		r.await(half)
		began := time.Now()
		if got, _, err := r.consume(r.request(1, 0)); err != nil || len(got) != 2 || time.Since(began) > 6*time.Second {
			t.Errorf("read %v, %v after %v", got, err, time.Since(began))
		}
	})
}

func TestFindTime_AgreesWithAScan(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.timeOf = func(o kafka.Offset) kafka.Timestamp { return kafka.Timestamp(o/2 + o*7919%40) }
		dice := rand.New(rand.NewPCG(3, 4))
		all := r.addRandom(dice, 150)
		for i := range 100 {
			from := kafka.Offset(dice.Int64N(int64(r.end)))
			to, ts := from+1+kafka.Offset(dice.Int64N(int64(r.end-from))), kafka.Timestamp(dice.Int64N(int64(r.end/2)))
			if i%3 == 0 {
				ts = kafka.TimestampMax
			}
			want := kafka.NoOffset
			for _, o := range all {
				if from <= o && o < to && (want < 0 && r.timeOf(o) >= ts || ts == kafka.TimestampMax && r.timeOf(o) > r.timeOf(want)) {
					want = o
				}
			}
			before := r.Stats().Downloads
			got, found, err := r.FindTime(t.Context(), kafka.TopicIDPartition{}, ts, from, to)
			if err != nil || found != (want >= 0) || found && (got.Offset != want || got.Timestamp != r.timeOf(want)) {
				t.Fatalf("time %d in [%d, %d) is at %+v, %v, %v; want offset %d", ts, from, to, got, found, err, want)
			}
			if n := r.Stats().Downloads - before; n > 12 {
				t.Errorf("time %d in [%d, %d) took %d downloads", ts, from, to, n)
			}
		}
	})
}

func TestRead_ServesOnlyThisClustersEpochs(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.addChunks(1, 1, "rrrr")
		source := *r.source.Load()
		source.OwnEpochsFrom = 2
		r.source.Store(&source)
		for at, want := range []kafka.LeaderEpoch{kafka.NoLeaderEpoch, kafka.NoLeaderEpoch, storedEpoch, storedEpoch} {
			offset := kafka.Offset(at)
			h, err := record.ParseHeader(r.await(r.request(0, offset)).Batches)
			if err != nil || h.LeaderEpoch != want {
				t.Errorf("a read at offset %d has the epoch %d and the error %v, want epoch %d", at, h.LeaderEpoch, err, want)
			}
			found, _, err := r.FindTime(t.Context(), kafka.TopicIDPartition{}, r.timeOf(offset), 0, r.end)
			if err != nil || found.Offset != offset || found.Epoch != want {
				t.Errorf("a look-up finds %+v and the error %v, want offset %d in epoch %d", found, err, at, want)
			}
		}
	})
}

func TestLargestTime_IsThatOfTheChunksBelowTheEnd(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, r *rig) {
		r.timeOf = func(o kafka.Offset) kafka.Timestamp { return kafka.Timestamp(o + o*7919%40) }
		r.addChunks(2*archive.PageChunks+3, 1, "r")
		want := kafka.NoTimestamp
		for to := kafka.Offset(1); to <= r.end; to++ {
			want = max(want, r.timeOf(to-1))
			if got, err := r.LargestTime(t.Context(), kafka.TopicIDPartition{}, 0, to); got != want || err != nil {
				t.Fatalf("below offset %d: got %d and %v, want %d", to, got, err, want)
			}
		}
		if _, err := r.LargestTime(t.Context(), kafka.TopicIDPartition{}, 0, r.end+1); err == nil {
			t.Error("an offset that the manifest lacks has a bound")
		}
	})
}
