package backups_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func TestMend_UploadsOnlyTheRecordsOfTheDamagedObject(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		v.Topic("orders", 1)
		for n := range 2*archive.PageChunks + 2 {
			v.Produce(v.Admin, "orders", 0, n, n+1)
			v.Point()
		}
		chunks, pages, want := v.Stored(".chunk"), v.Stored(".page"), v.Records("orders")
		for _, c := range []struct {
			what, name string
			pages      int
		}{{"a chunk of the manifest", chunks[len(chunks)-2], 0}, {"a chunk of a page", chunks[3], 1}, {"a page", pages[1], 1}} {
			before := v.Stored("")
			point := v.VerifiedPoint()
			corruptions["altered"](v, c.name)
			if notes := damageOf(v, point); len(notes) != 1 {
				t.Fatalf("%s: found %v", c.what, notes)
			}
			v.VerifiedPoint()
			chunks, pages := v.Added(".chunk", before), v.Added(".page", before)
			if len(chunks) != 1 || len(pages) != c.pages || !slices.Contains(v.Stored(""), c.name) {
				t.Errorf("%s: new are %q and %q", c.what, chunks, pages)
			}
			if size, err := v.Store.Stat(chunks[0]); err != nil || size.Size > 100*archive.PageChunks || c.pages == 0 && size.Size > 200 {
				t.Errorf("%s: the new chunk has %d bytes, %v", c.what, size.Size, err)
			}
		}
		v.WantRestored("orders", "", want)
	})
}

func TestMend_KeepsWhatTheLogStillHasOfADamagedChunk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1)
		backUpThreeChunks(v)
		point := v.ReadBack().Verified
		v.MustTrim("orders", 4)
		corruptions["lost"](v, v.Stored(".chunk")[1])
		damageOf(v, point)
		v.WantRestored("orders", v.VerifiedPoint(), v.Records("orders"))
	})
}

func TestMend_AStoreThatLosesAllGetsFewCopies(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveIntervalKey, "10000")
		v.Topic("orders", 1)
		v.Store.Inject(vfs.Fault{Op: vfs.OpRead, Path: "*.chunk"})
		v.Produce(v.Admin, "orders", 0, 0, 3)
		<-time.After(30 * time.Minute)
		awaitTrouble(v, finding.BackupStale.Cause, finding.Problem)
		if n := len(v.Stored(".chunk")); n < 3 || n > 7 {
			t.Errorf("the store has %d copies", n)
		}
		v.Store.Heal()
		awaitNoTrouble(v)
	})
}

func TestSound_ReadingKeepsToItsBudgetAndOutlastsTheController(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const budget, records, size = 100_000, 40, 500_000
		v := fixture.StartArchiveCluster(t, 1, config.ArchiveReadBytesKey, "100000")
		v.Topic("orders", 1)
		v.VerifiedPoint()
		c := v.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for range records {
			v.Must(c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: bytes.Repeat([]byte{7}, size)}).FirstErr())
		}
		point, began := v.Point().Point, time.Now()
		v.Await("more than half is read", func() bool { return v.ReadBack().Percent > 50 })
		if read, took := v.State().Brokers[0].ReadBytes, time.Since(began); float64(read) > budget*took.Seconds()+5<<20 {
			t.Errorf("%d bytes were read in %v", read, took)
		}
		if listed := v.Points(); !strings.HasSuffix(archivestatus.ReadText(listed[len(listed)-1].Health, nil), "%") {
			t.Errorf("%+v", listed[len(listed)-1].Health)
		}
		v.Brokers[0].Kill(1)
		v.StartAll()
		v.Await("it is sound", func() bool { return v.ReadBack().Verified == point })
		if read := v.State().Brokers[0].ReadBytes; read == 0 || read > records*size/2 {
			t.Errorf("the next controller has read %d bytes", read)
		}
	})
}
