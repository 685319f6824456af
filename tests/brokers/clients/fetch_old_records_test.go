package clients_test

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// coldFS is a file system that reports all data as not cached, and totals the read-ahead and drop-cache hints that
// it receives.
type coldFS struct {
	vfs.FS
	ahead, tooLarge, dropped atomic.Int64
	pieceTakes               atomic.Int64
	brought                  sync.Map // the 256 KiB pieces of topic t that have been read
}

type coldFile struct {
	vfs.File
	fs *coldFS
}

func (c *coldFS) OpenFile(name string, flag vfs.Flag) (vfs.File, error) {
	f, err := c.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	return coldFile{f, c}, nil
}

func (coldFile) Cached(int64) bool { return false }

func (f coldFile) DropCache(_, n int64) { f.fs.dropped.Add(n) }

func (coldFile) Resident(_, _ int64) bool { return false }

// ReadAt delays the first read of each piece, even if that read only verifies checksums.
func (f coldFile) ReadAt(b []byte, off int64) (int, error) {
	for piece := off >> 18; piece <= (off+int64(len(b))-1)>>18 && strings.HasSuffix(f.Name(), "/t-0/00000000000000000000.log"); piece++ {
		if _, isThere := f.fs.brought.LoadOrStore(piece, true); !isThere {
			<-time.After(time.Duration(f.fs.pieceTakes.Load()))
		}
	}
	return f.File.ReadAt(b, off)
}

func (f coldFile) ReadAhead(_, n int64) {
	if f.fs.ahead.Add(n); n > 256<<10 {
		f.fs.tooLarge.Add(1)
	}
}

// A consumer with large fetches reads 84 MiB, of which the last 64 MiB count as the log's tail. The older 20 MiB
// must be read ahead in small pieces and stay in the page cache.
func TestHistory_IsReadInPiecesAndStaysCached(t *testing.T) {
	const records, size, mib = 168, 512 << 10, 1 << 20
	value := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, size) }
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1)
		disk := &coldFS{FS: r.Env.FS}
		r.Env.FS = disk
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "t", 1)
		for n := range records {
			if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: "t", Value: value(n)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		reader := r.Client(kgo.ConsumeTopics("t"), kgo.FetchMaxPartitionBytes(5*mib))
		for n := 0; n < records; {
			fetched := reader.PollFetches(context.Background())
			if err := fetched.Err(); err != nil {
				t.Fatal(err)
			}
			for _, x := range fetched.Records() {
				if !bytes.Equal(x.Value, value(n)) {
					t.Fatalf("record %d is wrong", n)
				}
				n++
			}
		}
		ahead, dropped := disk.ahead.Load()/mib, disk.dropped.Load()/mib
		if ahead < 20 || ahead > 26 || dropped != 0 || disk.tooLarge.Load() > 0 {
			t.Errorf("of 20 MiB of history %d were read ahead, in %d pieces that are too large, and %d were dropped",
				ahead, disk.tooLarge.Load(), dropped)
		}
	})
}

// A consumer that reads old records from disk must be slowed down while records are being written, and only then.
func TestHistory_GivesWayToWrites(t *testing.T) {
	const records, history = 168, 32
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1)
		disk := &coldFS{FS: r.Env.FS}
		r.Env.FS = disk
		r.MustStart()
		c := r.Client(kgo.ProducerLinger(0))
		r.CreateTopic(c, "t", 1)
		r.CreateTopic(c, "other", 1)
		write := func(topic string, size int) {
			if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, size)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		write("other", 1)
		for range records {
			write("t", 512<<10)
		}
		read := func() time.Duration {
			disk.brought.Clear()
			reader := r.Client(kgo.ConsumeTopics("t"), kgo.FetchMaxPartitionBytes(4<<20))
			defer reader.Close()
			began := time.Now()
			for n := 0; n < history; {
				n += reader.PollFetches(t.Context()).NumRecords()
			}
			return time.Since(began)
		}
		<-time.After(time.Second) // freshly written data is not verified on read
		disk.pieceTakes.Store(int64(30 * time.Millisecond))
		if read(); disk.ahead.Load() > history<<19/2 {
			t.Errorf("nothing is written, but %d bytes were read in small pieces", disk.ahead.Load())
		}
		disk.pieceTakes.Store(int64(3 * time.Millisecond))
		alone := read()
		done := make(chan time.Duration, 1)
		go func() { done <- read() }()
		for len(done) == 0 {
			write("other", 1)
			<-time.After(time.Millisecond)
		}
		if beside := <-done; alone == 0 || beside < 2*alone || beside > 4*alone {
			t.Errorf("reading takes %v alone and %v beside writes, expected about three times as long", alone, beside)
		}
	})
}
