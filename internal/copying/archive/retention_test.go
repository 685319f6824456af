package archive_test

import (
	"errors"
	"testing"

	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
)

func TestRetention_End(t *testing.T) {
	// Chunk i has the offsets [10i, 10i+10), 100 bytes and the age 1000(i+1). Chunks 0 to 3 are in two pages.
	var chunks []archive.Entry
	for i := range kafka.Offset(6) {
		chunks = append(chunks, archive.Entry{Object: archive.Object{Size: 100}, From: 10 * i, To: 10*i + 10,
			Age: kafka.Timestamp(1000 * (i + 1))})
	}
	list := archive.ChunkList{Pages: []archive.Entry{{To: 20, Bytes: 200, Age: 2000}, {From: 20, To: 40, Bytes: 200, Age: 4000}},
		Chunks: chunks[4:]}
	for name, x := range map[string]struct {
		archive.Retention
		want  kafka.Offset
		fails bool
	}{
		"no limit":                         {Retention: archive.Retention{Ms: -1}},
		"by age, inside a page":            {Retention: archive.Retention{Ms: 6500}, want: 30},
		"by age, everything":               {Retention: archive.Retention{Ms: 0}, want: 60},
		"by size, never below the limit":   {Retention: archive.Retention{Ms: -1, Excess: 599}, want: 50},
		"deleted chunks count towards it":  {Retention: archive.Retention{Ms: -1, Excess: 350, Start: 30}, want: 30},
		"by age and size together":         {Retention: archive.Retention{Ms: 8500, Excess: 300}, want: 30},
		"an unreadable page keeps its own": {Retention: archive.Retention{Ms: 6500}, want: 20, fails: true},
	} {
		x.Now = 10_000
		reads := 0
		got, err := x.End(list, func(page archive.Entry) (archive.ChunkList, error) {
			if reads++; x.fails {
				return archive.ChunkList{}, errors.New("the store is down")
			}
			return archive.ChunkList{Chunks: chunks[page.From/10 : page.To/10]}, nil
		})
		if got != x.want || (err != nil) != x.fails || reads > 1 {
			t.Errorf("%s: offset %d, error %v after %d pages; want offset %d", name, got, err, reads, x.want)
		}
	}
	if (archive.Retention{Now: 10_000}).IsOld(0) {
		t.Error("an entry without an age has expired")
	}
}
