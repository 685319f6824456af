package log_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logcheck"
	"holdfast/tests/harness/goldentest"
)

const (
	goldenDir = "testdata/format/v1/t-0"
	// replacedDir holds the same with its two oldest segments replaced by one, in which every
	// second batch is left.
	replacedDir = "testdata/format/v2/t-0"
)

// goldenBatches are what the golden directory holds, which this test made once.
func goldenBatches() [][]byte {
	var out [][]byte
	next, sequence := kafka.Offset(0), kafka.Sequence(0)
	for i := range 60 {
		n := 1 + i%4
		var p *record.Producer
		if i%2 == 0 {
			p = &record.Producer{ID: 7, BaseSequence: sequence}
			sequence += kafka.Sequence(n)
		}
		b := batchOf(next, kafka.LeaderEpoch(i/25), n, 60+i%50, kafka.Timestamp(1_700_000_000_000+1000*i), p)
		out = append(out, b)
		next += kafka.Offset(n)
	}
	return out
}

func goldenOptions(fsys vfs.FS, dir string) log.Options {
	o := testOptions(fsys)
	o.Dir = dir
	o.Config.SegmentBytes, o.Config.IndexIntervalBytes = 4096, 512
	return o
}

// TestGolden_V1OpensInEveryLaterVersion opens a directory that the first version
// wrote. With -update and no directory, it makes it.
func TestGolden_V1OpensInEveryLaterVersion(t *testing.T) {
	want := goldenBatches()
	if goldentest.ShouldCreate(goldenDir) {
		must(t, makeGolden(t, goldenDir, want).Close())
	}
	l := openGolden(t, goldenDir)
	start := l.Start()
	var all []byte
	for _, b := range want {
		if headerOf(b).End() > start {
			all = append(all, b...)
		}
	}
	if start != 5 || !bytes.Equal(readAll(t, l, start), all) {
		t.Errorf("[%d, %d): other bytes", start, l.End())
	}
	last := headerOf(want[58])
	if v, err := l.Producers().Check(last); err != kafka.ErrNone || !v.Exists || v.Base != last.BaseOffset {
		t.Errorf("repetition: %+v, %v", v, err)
	}
	if epoch, end := l.EpochEnd(1); epoch != 1 || end != headerOf(want[50]).BaseOffset {
		t.Errorf("EpochEnd(1) = %d, %d", epoch, end)
	}
}

// TestGolden_V2OpensInEveryLaterVersion is the same for a log in which segments were replaced.
func TestGolden_V2OpensInEveryLaterVersion(t *testing.T) {
	const replaced = 73 // offsets
	all := goldenBatches()
	if goldentest.ShouldCreate(replacedDir) {
		l := makeGolden(t, replacedDir, all)
		_, err := l.Checkpoint()
		must(t, err)
		r, err := l.Rewrite(0, replaced)
		must(t, err)
		for i, b := range all {
			if i%2 == 0 && headerOf(b).End() <= replaced {
				must(t, r.Add(b))
			}
		}
		must(t, r.Replace())
		_, err = l.Sweep(1 << 60)
		must(t, errors.Join(err, l.Close()))
	}
	l := openGolden(t, replacedDir)
	got := readAll(t, l, l.Start())
	for i, b := range all {
		h := headerOf(b)
		if kept := i%2 == 0 || h.End() > replaced; h.End() > l.Start() && bytes.Contains(got, b) != kept {
			t.Errorf("batch %d at %d: want it %t", i, h.BaseOffset, kept)
		}
	}
}

// openGolden opens a copy of a directory, in which nothing is wrong and nothing has to be done.
func openGolden(t *testing.T, dir string) *log.Log {
	t.Helper()
	m := newMem(1)
	must(t, m.MkdirAll(testDir))
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		b, err := os.ReadFile(filepath.Join(dir, e.Name()))
		must(t, err)
		must(t, vfs.WriteFile(m, testDir+"/"+e.Name(), b))
	}
	must(t, logcheck.Check(m, testDir, func(f logcheck.Finding) { t.Errorf("check: %v", f) }))
	l, report := mustOpen(t, goldenOptions(m, testDir), log.Replay{Clean: true})
	if report.Case != "A1" || len(report.Rebuilt) > 0 || report.Scanned > 0 {
		t.Errorf("report %+v", report)
	}
	return l
}

func makeGolden(t *testing.T, dir string, batches [][]byte) *log.Log {
	must(t, os.MkdirAll(filepath.Dir(dir), 0o755))
	l, err := log.Create(goldenOptions(vfs.OS{}, dir))
	must(t, err)
	for i, b := range batches {
		_, err := l.Append(b, headersOf(b), 1_700_000_000_000+kafka.Timestamp(1000*i))
		must(t, err)
		if i == 30 {
			_, err := l.Checkpoint()
			must(t, err)
		}
	}
	must(t, l.SetStart(5))
	return l
}
