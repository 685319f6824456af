package logfile

import (
	"slices"
	"testing"

	"holdfast/internal/storage/journal"
)

func FuzzDates(f *testing.F) {
	key := journal.Key{Partition: 3}
	f.Add(make([]byte, datesSize))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, body []byte) {
		file := seal(datesMagic, func(dst []byte) []byte { return append(appendKey(dst, key), body...) })
		all := decodeDates(key, file)
		if len(body)%datesSize == 0 && len(all) != len(body)/datesSize || !slices.Equal(decodeDates(key, encodeDates(key, all)), all) {
			t.Errorf("%x is read as %+v", body, all)
		}
		if decodeDates(journal.Key{}, file) != nil || decodeDates(key, file[:len(file)-1]) != nil {
			t.Error("a foreign or torn file counts")
		}
	})
}
