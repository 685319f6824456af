package logfile

import (
	"bytes"
	"hash/crc32"
	"testing"

	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/journal"
)

// The fuzz tests in this file check that no decoder panics, and that accepted input is exactly what the encoder
// would write.

func FuzzIndex(f *testing.F) {
	f.Add([]byte{})
	good := AppendIndex(nil, []IndexEntry{{3, 0}, {9, 4096}})
	f.Add(good)
	if _, err := DecodeIndex(good, 1<<31); err != nil {
		f.Fatalf("a good seed is refused: %v", err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if e, err := DecodeIndex(b, 1<<31); err == nil && !bytes.Equal(AppendIndex(nil, e), b) {
			t.Fatal("accepted other bytes than it writes")
		}
	})
}

func FuzzTimeIndex(f *testing.F) {
	good := AppendTimeIndex(nil, []TimeEntry{{100, 3}, {200, 9}})
	f.Add(good)
	if _, err := DecodeTimeIndex(good); err != nil {
		f.Fatalf("a good seed is refused: %v", err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if e, err := DecodeTimeIndex(b); err == nil && !bytes.Equal(AppendTimeIndex(nil, e), b) {
			t.Fatal("accepted other bytes than it writes")
		}
	})
}

func FuzzEpochs(f *testing.F) {
	good := Epochs{{0, 0}, {3, 17}}.Encode()
	f.Add(good)
	f.Add([]byte("0\n1\n1 2\n"))
	if got, err := DecodeEpochs(good); err != nil || !bytes.Equal(got.Encode(), good) {
		f.Fatalf("a good seed is read as %+v: %v", got, err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := DecodeEpochs(b)
		if err != nil {
			return
		}
		again, err := DecodeEpochs(e.Encode())
		if err != nil || len(again) != len(e) {
			t.Fatalf("%v does not survive: %v", e, err)
		}
	})
}

// resealed gives b a valid checksum, so that the fuzzer reaches the parser after the checksum check.
func resealed(b []byte) []byte {
	if len(b) < sealSize {
		return b
	}
	body := b[sealHeaderSize : len(b)-4]
	return seal(string(b[:4]), func(dst []byte) []byte { return append(dst, body...) })
}

func FuzzSealed(f *testing.F) {
	id := Identity{Key: journal.Key{Partition: 3, Generation: 1}, Topic: "t"}
	f.Add(id.Encode())
	f.Add(Bounds{Start: 3, Cut: 9, Cutting: true}.Encode(id.Key))
	f.Add(State{Point: 9}.Encode(id.Key))
	f.Add(Manifest{{SegmentName{0, 4}, 9}, {SegmentName{20, 2}, 30}}.Encode(id.Key))
	f.Add(EncodeLedger(compaction.Ledger{Cleaned: 5, SupersedeEnd: 6, Waiting: []compaction.TombstoneRange{{From: 1, End: 2, Since: 3}}},
		id.Key))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, b := range [][]byte{b, resealed(b)} {
			if x, key, err := decodeLedger(b); err == nil && !bytes.Equal(EncodeLedger(x, key), b) {
				t.Fatal("ledger: accepted other bytes than it writes")
			}
			if id, err := decodeIdentity(b); err == nil && !bytes.Equal(id.Encode(), b) {
				t.Fatal("identity: accepted other bytes than it writes")
			}
			if v, key, err := decodeBounds(b); err == nil && !bytes.Equal(v.Encode(key), b) {
				t.Fatal("bounds: accepted other bytes than it writes")
			}
			if m, key, err := decodeManifest(b); err == nil && !bytes.Equal(m.Encode(key), b) {
				t.Fatal("manifest: accepted other bytes than it writes")
			}
			if s, key, err := decodeState(b); err == nil && !bytes.Equal(s.Encode(key), b) {
				t.Fatal("state: accepted other bytes than it writes")
			}
		}
	})
}

func FuzzTransactions(f *testing.F) {
	list := TransactionList{Ended: []Transaction{{1, -1, 10, true}, {2, 11, 14, false}}, Open: []Transaction{{1, 12, -1, false}}}
	good := list.Encode(Covered{Base: 10, End: 20, Size: 500})
	f.Add(good)
	if _, _, err := decodeTransactions(resealed(good)); err != nil {
		f.Fatalf("a good seed is refused: %v", err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		b = resealed(b)
		list, of, err := decodeTransactions(b)
		if err != nil {
			return
		}
		if !bytes.Equal(list.Encode(of), b) {
			t.Fatal("accepted other bytes than it writes")
		}
		for _, x := range NewTransactionIndex(list).CutSuffix(of.End-1, nil).Within(of.Base, of.End) {
			if x.Commit || x.First < of.Base {
				t.Fatalf("hides %+v", x)
			}
		}
	})
}

func FuzzSidecar(f *testing.F) {
	s := Sidecar{Base: 10, End: 20, Size: 3 * BlockSize, Blocks: []uint32{1, 2, 3}, Epochs: Epochs{{1, 10}}}
	f.Add(s.Encode())
	if _, err := decodeSidecar(s.Encode()); err != nil {
		f.Fatalf("a good seed is refused: %v", err)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decodeSidecar(b); err == nil && !bytes.Equal(s.Encode(), b) {
			t.Fatal("accepted other bytes than it writes")
		}
		if len(b) < sidecarHeadSize+4 {
			return
		}
		head := resealed(b[:sidecarHeadSize])
		body := b[sidecarHeadSize : len(b)-4]
		whole := append(bytes.Clone(head), body...)
		sum := crcOf(whole)
		whole = append(whole, byte(sum>>24), byte(sum>>16), byte(sum>>8), byte(sum))
		if s, err := decodeSidecar(whole); err == nil && !bytes.Equal(s.Encode(), whole) {
			t.Fatal("accepted other bytes than it writes")
		}
	})
}

func crcOf(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }
