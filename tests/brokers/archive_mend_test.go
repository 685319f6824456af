package brokers_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/ops/archivestatus"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
)

// added returns the stored objects with the given suffix that are not in `before`.
func (v archiveRig) added(suffix string, before []string) []string {
	return slices.DeleteFunc(v.stored(suffix), func(name string) bool { return slices.Contains(before, name) })
}

func TestMend_UploadsOnlyTheRecordsOfTheDamagedObject(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.topic("orders", 1)
		for n := range 2*archive.PageChunks + 2 {
			v.produce(v.admin, "orders", 0, n, n+1)
			v.point()
		}
		chunks, pages, want := v.stored(".chunk"), v.stored(".page"), v.records("orders")
		for _, c := range []struct {
			what, name string
			pages      int
		}{{"a chunk of the manifest", chunks[len(chunks)-2], 0}, {"a chunk of a page", chunks[3], 1}, {"a page", pages[1], 1}} {
			before := v.stored("")
			point := v.verifiedPoint()
			corruptions["altered"](v, c.name)
			if notes := v.damage(point); len(notes) != 1 {
				t.Fatalf("%s: found %v", c.what, notes)
			}
			v.verifiedPoint()
			chunks, pages := v.added(".chunk", before), v.added(".page", before)
			if len(chunks) != 1 || len(pages) != c.pages || !slices.Contains(v.stored(""), c.name) {
				t.Errorf("%s: new are %q and %q", c.what, chunks, pages)
			}
			if size, err := v.store.Stat(chunks[0]); err != nil || size.Size > 100*archive.PageChunks || c.pages == 0 && size.Size > 200 {
				t.Errorf("%s: the new chunk has %d bytes, %v", c.what, size.Size, err)
			}
		}
		v.wantRestored("orders", "", want)
	})
}

func TestMend_KeepsWhatTheLogStillHasOfADamagedChunk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1)
		v.backUpThreeChunks()
		point := v.reading().Verified
		v.mustTrim("orders", 4)
		corruptions["lost"](v, v.stored(".chunk")[1])
		v.damage(point)
		v.wantRestored("orders", v.verifiedPoint(), v.records("orders"))
	})
}

func TestMend_AStoreThatLosesAllGetsFewCopies(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 1, config.ArchiveIntervalKey, "10000")
		v.topic("orders", 1)
		v.store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.chunk"})
		v.produce(v.admin, "orders", 0, 0, 3)
		<-time.After(30 * time.Minute)
		v.awaitTrouble(archivestatus.Stale, trouble.Problem)
		if n := len(v.stored(".chunk")); n < 3 || n > 7 {
			t.Errorf("the store has %d copies", n)
		}
		v.store.Heal()
		v.awaitNoTrouble()
	})
}

func TestSound_ReadingKeepsToItsBudgetAndOutlastsTheController(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const budget, records, size = 100_000, 40, 500_000
		v := startArchiveRig(t, 1, config.ArchiveReadBytesKey, "100000")
		v.topic("orders", 1)
		v.verifiedPoint()
		c := v.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for range records {
			v.must(c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte{7}, size)}).FirstErr())
		}
		point, began := v.point().Point, time.Now()
		v.eventually("more than half is read", func() bool { return v.reading().Percent > 50 })
		if read, took := v.state().Brokers[0].ReadBytes, time.Since(began); float64(read) > budget*took.Seconds()+5<<20 {
			t.Errorf("%d bytes were read in %v", read, took)
		}
		if listed := v.listed(); !strings.HasSuffix(archivestatus.ReadText(listed[len(listed)-1].Health, nil), "%") {
			t.Errorf("%+v", listed[len(listed)-1].Health)
		}
		v.boxes[0].kill(1)
		v.startAll()
		v.eventually("it is sound", func() bool { return v.reading().Verified == point })
		if read := v.state().Brokers[0].ReadBytes; read == 0 || read > records*size/2 {
			t.Errorf("the next controller has read %d bytes", read)
		}
	})
}
