package logfile

import (
	"encoding/binary"
	"path"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/journal"
)

// Dates holds the first and last time at which the records [Base, End) of one segment were originally appended, on
// whichever replica that happened. The zero value means that the times are unknown.
type Dates struct {
	Base, End   kafka.Offset
	Epoch       kafka.LeaderEpoch // the leader epoch of the last record
	First, Last kafka.Timestamp
}

// IsKnown reports whether d holds append times. The times are missing if the leader runs an older version, or
// pushed the records instead of answering a fetch.
func (d Dates) IsKnown() bool { return d.End > d.Base }

const (
	datesMagic = "HFda"
	datesSize  = 5 * 8
	// DatesMax is the maximum number of entries in the file of append times.
	DatesMax = 1024
)

// StoreDates durably replaces the file of append times in the log directory `dir`.
func StoreDates(fsys vfs.FS, dir string, key journal.Key, all []Dates) error {
	return vfs.WriteFile(fsys, path.Join(dir, NameDates), encodeDates(key, all))
}

// ReadDates reads the file of append times in the log directory `dir`. A missing or corrupt file yields nil, which
// only makes retention keep the records longer.
func ReadDates(fsys vfs.FS, dir string, key journal.Key) []Dates {
	return readDates(fsys, path.Join(dir, NameDates), key)
}

// EncodeRecovered returns the content of the file NameRecovered, which holds a lower bound for the time of the last
// append before a crash.
func EncodeRecovered(key journal.Key, d Dates) []byte { return encodeDates(key, []Dates{d}) }

// ReadRecovered reads the file NameRecovered in the log directory `dir`. A missing or corrupt file yields the zero
// Dates.
func ReadRecovered(fsys vfs.FS, dir string, key journal.Key) Dates {
	if all := readDates(fsys, path.Join(dir, NameRecovered), key); len(all) == 1 {
		return all[0]
	}
	return Dates{}
}

func readDates(fsys vfs.FS, name string, key journal.Key) []Dates {
	raw, err := vfs.ReadFile(fsys, name, SmallFileMax)
	if err != nil {
		return nil
	}
	return decodeDates(key, raw)
}

func encodeDates(key journal.Key, all []Dates) []byte {
	return seal(datesMagic, func(dst []byte) []byte {
		dst = appendKey(dst, key)
		for _, d := range all {
			for _, v := range [...]int64{int64(d.Base), int64(d.End), int64(d.Epoch), int64(d.First), int64(d.Last)} {
				dst = binary.BigEndian.AppendUint64(dst, uint64(v))
			}
		}
		return dst
	})
}

func decodeDates(key journal.Key, raw []byte) (all []Dates) {
	body, err := unseal(datesMagic, raw)
	f := fields{body}
	if err != nil || len(body) < keySize || f.key() != key || len(f.b)%datesSize != 0 {
		return nil
	}
	for len(f.b) > 0 {
		all = append(all, Dates{Base: kafka.Offset(f.i64()), End: kafka.Offset(f.i64()), Epoch: kafka.LeaderEpoch(f.i64()),
			First: kafka.Timestamp(f.i64()), Last: kafka.Timestamp(f.i64())})
	}
	return all
}
