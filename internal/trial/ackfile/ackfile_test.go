package ackfile

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// disk is an in-memory file that tracks how many bytes are synced.
type disk struct {
	bytes.Buffer
	synced int
	broken error
}

func (d *disk) Sync() error {
	if d.broken == nil {
		d.synced = d.Len()
	}
	return d.broken
}

var (
	began  = time.UnixMilli(1_800_000_000_000).UTC()
	header = Header{Run: "20270115-080000-5eed01", Began: began, ClusterID: "q1w2e3", Topic: "orders-test",
		TopicID: "AQIDBAUGBwgJCgsMDQ4PEA", Acks: "all", Idempotent: true, Starts: []int64{0, 700}}
	// kept holds the acknowledgements that are stored in testdata/version1.acks.
	kept = []Acks{{0, 0, 3, 0, 1_800_000_000_002}, {1, 0, 1, 700, 1_800_000_000_003}, {0, 3, 1, 1, 1_800_000_001_500},
		{0, 5, 1, 2, 1_800_000_001_501}, {1, 1, 2, NoOffset, 1_800_000_001_503}}
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func keptFile(tb testing.TB) []byte {
	text, err := os.ReadFile("testdata/version1.acks")
	must(tb, err)
	return text
}

func readAll(text []byte) (r *Reader, all []Acks, err error) {
	if r, err = NewReader(bytes.NewReader(text)); err != nil {
		return nil, nil, err
	}
	for {
		a, err := r.Next()
		if err == io.EOF {
			return r, all, nil
		}
		if err != nil {
			return nil, nil, err
		}
		all = append(all, a)
	}
}

func TestTheKeptFileIsWhatIsWrittenAndRead(t *testing.T) {
	at := func(millis time.Duration) time.Time { return began.Add(millis * time.Millisecond) }
	var d disk
	w, err := NewWriter(&d, header)
	must(t, err)
	for i := range 3 {
		w.Ack(0, uint32(i), int64(i), at(time.Duration(i)))
	}
	w.Ack(1, 0, 700, at(3))
	must(t, w.Sync())
	if d.synced != d.Len() || !strings.Contains(d.String(), " ack 1 ") {
		t.Errorf("%d bytes are synced of\n%s", d.synced, d.String())
	}
	w.Ack(0, 3, 1, at(1500)) // the offset goes backwards
	w.Ack(0, 5, 2, at(1501)) // the previous record was not acknowledged
	w.Ack(1, 1, NoOffset, at(1502))
	w.Ack(1, 2, NoOffset, at(1503))
	w.Paused(Pause{Partition: 0, Length: 1498 * time.Millisecond, Ended: at(1500)})
	must(t, w.End(at(2000)))
	if d.synced != d.Len() || d.String() != string(keptFile(t)) {
		t.Errorf("%d bytes are synced of\n%s", d.synced, d.String())
	}
	r, all, err := readAll(keptFile(t))
	must(t, err)
	if !slices.Equal(all, kept) || !reflect.DeepEqual(r.Header, header) || !r.Ended || r.Torn+r.Damaged != 0 ||
		r.Pause.Length != 1498*time.Millisecond || !r.Pause.Ended.Equal(at(1500)) {
		t.Errorf("%v\n%+v, %+v", all, r.Header, r.Pause)
	}
}

func headerLength(text []byte) int { return bytes.Index(text, []byte("}\n")) + 2 }

// A crash may leave any prefix of the file, possibly followed by zeroes. All complete lines must still be read.
func TestATornTailLeavesTheWholeLines(t *testing.T) {
	text := keptFile(t)
	for length := range len(text) {
		for _, zeroes := range []int{0, 70} {
			r, all, err := readAll(append(text[:length:length], make([]byte, zeroes)...))
			if (err != nil) != (length < headerLength(text)) {
				t.Fatalf("%d bytes: %v", length, err)
			}
			if err != nil {
				continue
			}
			whole := text[:bytes.LastIndexByte(text[:length], '\n')+1]
			want := kept[:bytes.Count(whole, []byte(" ack "))]
			if !slices.Equal(all, want) || r.Ended || r.Damaged != 0 || r.Torn != int64(length-len(whole)+zeroes) {
				t.Fatalf("%d bytes: %v, ended %v, %d torn, %d damaged", length, all, r.Ended, r.Torn, r.Damaged)
			}
		}
	}
}

func TestAChangedByteInventsNothingAndIsTold(t *testing.T) {
	text := keptFile(t)
	for i := range text {
		changed := bytes.Clone(text)
		changed[i] ^= 1
		r, all, err := readAll(changed)
		if (err != nil) != (i < headerLength(text)) {
			t.Fatalf("byte %d: %v", i, err)
		}
		if err != nil {
			continue
		}
		invented := slices.ContainsFunc(all, func(a Acks) bool { return !slices.Contains(kept, a) })
		if invented || r.Torn+r.Damaged == 0 || len(all) < len(kept) && r.Damaged == 0 {
			t.Fatalf("byte %d: %v, %d torn, %d damaged", i, all, r.Torn, r.Damaged)
		}
	}
}

func TestLinesThatCannotBeAreDamage(t *testing.T) {
	text := keptFile(t)
	head := slices.Clip(text[:headerLength(text)])
	files := map[string][]byte{
		"a tail longer than any write": append(head, make([]byte, tornMax+1)...),
		"bytes behind the end":         append(slices.Clip(text), 'x'),
		"a line behind the end":        appendLine(slices.Clip(text), "ack 0 9 1 9 0"),
		"one record twice":             appendLine(appendLine(head, "ack 0 0 2 0 0"), "ack 0 1 1 1 0"),
	}
	for _, line := range []string{"ack 2 0 1 0 0", "ack -1 0 1 0 0", "ack 0 0 0 0 0", "ack 0 0 65537 0 0", "ack 0 4294967295 1 0 0",
		"ack 0 0 1 -2 0", "ack 0 0 1 9223372036854775807 0", "ack 0 0 1 0", "ack 0 x 1 0 0", "pause 0 -1 0", "end", "new 0 1", ""} {
		files[line] = appendLine(head, "%s", line)
	}
	for name, file := range files {
		if r, _, err := readAll(file); err != nil || r.Damaged == 0 || r.Torn != 0 {
			t.Errorf("%q is not damage: %v", name, err)
		}
	}
}

func TestOtherFilesAreRefused(t *testing.T) {
	for text, says := range map[string]string{
		"": "not a file of holdfast verify", "a,b\n1,2\n": "not a file of holdfast verify", "holdfast verify 2\n": "has version 2",
		string(appendLine([]byte("holdfast verify 1\n"), `run {"run":"r","topic":"t","starts":[]}`)):   "0 partitions",
		string(appendLine([]byte("holdfast verify 1\n"), `run {"run":"r","topic":"t","starts":[-1]}`)): "cannot be",
	} {
		if _, _, err := readAll([]byte(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

func TestManyRecordsTakeLinesThatCanBeRead(t *testing.T) {
	var d disk
	w, err := NewWriter(&d, header)
	must(t, err)
	for i := range countMax + 1 {
		w.Ack(0, uint32(i), int64(i), began)
	}
	must(t, w.Sync())
	if r, all, err := readAll(d.Bytes()); err != nil || len(all) != 2 || r.Damaged != 0 {
		t.Errorf("%v, %v", all, err)
	}
}

// After a failed fsync, a later fsync may succeed although the lines are lost, so the writer must stop for good.
func TestNothingFollowsAFailedSync(t *testing.T) {
	var d disk
	w, err := NewWriter(&d, header)
	must(t, err)
	d.broken = errors.New("no space left")
	w.Ack(0, 0, 0, began)
	first, length := w.Sync(), d.Len()
	d.broken = nil
	if last := w.End(began); first == nil || last != first || d.Len() != length {
		t.Errorf("%v, then %v:\n%s", first, last, d.String())
	}
}

func TestCreateOverwritesNothing(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	must(t, os.WriteFile(name, []byte("mine"), 0o644))
	_, err := Create(name)
	if text, _ := os.ReadFile(name); !errors.Is(err, os.ErrExist) || string(text) != "mine" {
		t.Errorf("%v, and the file has %q", err, text)
	}
}

// If `sums` is true, each input line gets a valid checksum, so that the fuzzer reaches the line parser.
func FuzzReader(f *testing.F) {
	f.Add(keptFile(f), false)
	f.Add([]byte("run {\"run\":\"r\",\"topic\":\"t\",\"starts\":[5]}\nack 0 0 2 5 1\npause 0 3 4\nack 0 7 1 -1 2\nend 9"), true)
	f.Fuzz(func(t *testing.T, text []byte, sums bool) {
		if sums {
			lines := bytes.Split(text, []byte("\n"))
			text = []byte("holdfast verify 1\n")
			for _, line := range lines {
				text = appendLine(text, "%s", line)
			}
		}
		r, all, err := readAll(text)
		if err != nil {
			return
		}
		next := make([]uint32, len(r.Header.Starts))
		for _, a := range all {
			end := a.Counter + a.Count
			if a.Counter < next[a.Partition] || end <= a.Counter || a.Count > countMax || a.OffsetOf(a.Count) < NoOffset {
				t.Fatalf("%+v", a)
			}
			next[a.Partition] = end
		}
		if r.Torn+r.Damaged > int64(len(text)) {
			t.Fatalf("%d torn and %d damaged of %d bytes", r.Torn, r.Damaged, len(text))
		}
	})
}
