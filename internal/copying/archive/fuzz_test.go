package archive_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// The fuzz targets give their input a valid checksum, because otherwise the code after the checksum test would
// never run.

// The blocks of an accepted footer are contiguous, and lie within the chunk's size and offset range.
func FuzzParseFooter(f *testing.F) {
	const size = record.HeaderSize
	chunk, e := archive.Seal(make([]byte, 2*size), []archive.Block{{From: 5, Size: size}, {From: 7, Position: size, Size: size}}, 9)
	if _, err := archive.ParseFooter(chunk[2*size:], e); err != nil {
		f.Fatal(err)
	}
	f.Add(chunk[2*size:], uint16(2), int64(5), int64(9), e.Size)
	f.Add(chunk[2*size:], uint16(2), int64(5), int64(7), e.Size)
	f.Add(chunk[len(chunk)-8:], uint16(0), int64(0), int64(1), 8)
	f.Fuzz(func(t *testing.T, footer []byte, count uint16, from, to int64, size int) {
		e := archive.Entry{Object: archive.Object{Size: size, Sum: archive.Sum(footer)}, From: kafka.Offset(from), To: kafka.Offset(to),
			Blocks: int(count)}
		blocks, err := archive.ParseFooter(footer, e)
		position, next := 0, e.From
		for _, b := range blocks {
			if b.Position != position || b.Size < record.HeaderSize || b.From < next || b.From >= e.To {
				t.Fatalf("%+v of %+v", blocks, e)
			}
			position, next = position+b.Size, b.From+1
		}
		if err == nil && position+len(footer) != size {
			t.Fatalf("%+v do not fill %+v", blocks, e)
		}
	})
}

func entry(kind string, from, to kafka.Offset) archive.Entry {
	return archive.Entry{Object: archive.Object{Name: archive.Name(5, uint64(from), kind), Size: 200}, From: from, To: to, Blocks: 1}
}

func parseListing(content []byte) (archive.ChunkList, error) {
	return archive.ParseChunkList(content, archive.Object{Size: len(content), Sum: archive.Sum(content)})
}

// An accepted chunk list covers each offset exactly once, and names no object outside its directory.
func FuzzParseListing(f *testing.F) {
	good, _ := archive.ChunkList{Start: 3, Pages: []archive.Entry{entry(archive.KindPage, 0, 10)},
		Chunks: []archive.Entry{entry(archive.KindChunk, 10, 20), entry(archive.KindChunk, 20, 21)}}.Encode()
	if _, err := parseListing(good); err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	for _, edit := range [][2]string{{`"from":20`, `"from":19`}, {`"to":10`, `"to":9`}, {`"name":"`, `"name":"../`},
		{`"format":1`, `"format":2`}, {`"start":3`, `"start":10`},
		{`"size":200`, `"size":-1`}, {`"to":21,"blocks":1`, `"to":21,"blocks":99`}, {`{`, `[`}} {
		bad := bytes.Replace(good, []byte(edit[0]), []byte(edit[1]), 1)
		if _, err := parseListing(bad); err == nil {
			f.Errorf("taken with %s", edit[1])
		}
		f.Add(bad)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		l, err := parseListing(content)
		if err != nil {
			return
		}
		end := l.Start
		for i, e := range slices.Concat(l.Pages, l.Chunks) {
			if e.From > end || i > 0 && e.From != end || e.To <= end || strings.Contains(e.Name, "/") {
				t.Fatalf("%+v", l)
			}
			end = e.To
		}
		again, _ := l.From(l.Start).Encode()
		if back, err := parseListing(again); err != nil || back.End() != end {
			t.Fatalf("%s became %s: %v", content, again, err)
		}
	})
}

func samplePoint() *archive.Point {
	part := archive.Partition{From: 3, To: 21, Bytes: 400, Version: 5, Manifest: entry(archive.KindManifest, 0, 0).Object, Lacks: "why"}
	return &archive.Point{Head: archive.Head{Point: "1-1-000000000001", Cluster: "c", Began: 1, Finished: 2}, Body: archive.Body{
		Topics: []archive.Topic{{ID: archive.TopicID{1}, Name: "orders", Partitions: []archive.Partition{part, {From: 7, To: 7}}},
			{ID: archive.TopicID{2}, Name: "cache", Excluded: true, Partitions: []archive.Partition{{}}}},
		Groups: []archive.Group{{Name: "g", Commits: []archive.Commit{{Topic: archive.TopicID{1}, Offset: 9}}}}}}
}

func TestPoint_ComesBackWithItsSums(t *testing.T) {
	p := samplePoint()
	content, err := p.Encode()
	if err != nil {
		t.Fatal(err)
	}
	h, bodyAt, err := archive.ParseHead(content)
	if err != nil || h.Topics != 1 || h.Partitions != 2 || h.Bytes != 400 || h.Groups != 1 || h.Incomplete != 1 || h.IsComplete() {
		t.Fatalf("%+v, %v", h, err)
	}
	if back, err := archive.ParseBody(h, content[bodyAt:]); err != nil || !reflect.DeepEqual(back, p) {
		t.Errorf("got %+v, %v", back, err)
	}
}

// For an accepted restore point header, the body starts after the header line and its size is within the limit.
func FuzzParseHead(f *testing.F) {
	for _, line := range []string{`{"format":1,"point":"1-1-000000000001","body_size":20}`, `{"format":2}`, `{"body_size":-1}`,
		`{"body_size":9999999999}`, `null`, "\n", ""} {
		f.Add([]byte(line))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		for _, first := range [][]byte{line, fmt.Appendf(nil, "HOLDFAST-POINT %08x %s\nbody", archive.Sum(line), line)} {
			h, bodyAt, err := archive.ParseHead(first)
			if err == nil && (first[bodyAt-1] != '\n' || h.BodySize < 1 || h.BodySize > archive.BodyBytesMax || h.Format > archive.Format) {
				t.Fatalf("%+v, body at %d", h, bodyAt)
			}
		}
	})
}

// In an accepted restore point body, every non-empty partition has a manifest, whose name stays within the
// partition's directory.
func FuzzParseBody(f *testing.F) {
	good, err := json.Marshal(samplePoint().Body)
	if err != nil {
		f.Fatal(err)
	}
	for _, edit := range [][2]string{{"", ""}, {`"to":7`, `"to":8`}, {`"from":3`, `"from":30`},
		{`"name":"5`, `"name":"../5`}, {`"id":"01`, `"id":"`}} {
		f.Add(bytes.Replace(good, []byte(edit[0]), []byte(edit[1]), 1))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var packed bytes.Buffer
		packer := gzip.NewWriter(&packed)
		if _, err := packer.Write(text); err != nil || packer.Close() != nil {
			t.Fatal("it is not packed: ", err)
		}
		for _, body := range [][]byte{text, packed.Bytes()} {
			p, err := archive.ParseBody(archive.Head{BodySize: len(body), BodySum: archive.Sum(body)}, body)
			if err != nil {
				continue
			}
			for _, topic := range p.Body.Topics {
				for _, x := range topic.Partitions {
					if x.From < 0 || x.From > x.To || x.From < x.To && x.Manifest.Size < 1 || strings.Contains(x.Manifest.Name, "/") {
						t.Fatalf("%+v", x)
					}
				}
			}
		}
	})
}

// Every accepted name or ID has exactly one spelling, and contains no path separator.
func FuzzNames(f *testing.F) {
	for _, name := range []string{archive.Name(meta.VersionsPerGeneration+1, 1<<48-1, archive.KindPage), "1-000000000001.chunk.tmp",
		"9999999999999999999-000000000001.chunk", "01-000000000001.chunk", "1-000000000001.chunk\n", "1-42-9f3a1c07b2e4",
		"1-042-9f3a1c07b2e4", "1-0-9F3A1C07B2E4", archive.TopicID{0xab}.String(), strings.ToUpper(archive.TopicID{0xab}.String()),
		archive.ArchiveID(7), "../" + archive.ArchiveID(7), ""} {
		f.Add(name)
	}
	for _, name := range []string{"+1-000000000001.chunk", "1_0-000000000001.page", "1-00000000000A.chunk", "1-0000000000001.manifest",
		"1-000000000001.tmp", "1-000000000001.page.tmp.tmp", "-000000000001.chunk", "1-000000000001.point"} {
		f.Add(name)
	}
	objectName := regexp.MustCompile(`^[1-9][0-9]{0,17}-[0-9a-f]{12}\.(chunk|page|manifest)(\.tmp)?$`)
	f.Fuzz(func(t *testing.T, name string) {
		if _, ok := archive.VersionOf(name); ok != objectName.MatchString(name) && strings.Index(name, "-") < 19 {
			t.Errorf("taken: %t", ok)
		}
		if v, ok := archive.VersionOf(name); ok && (v < 1 ||
			!strings.HasPrefix(name, fmt.Sprint(v, "-")) || strings.ContainsAny(name, "/\n")) {
			t.Errorf("version %d", v)
		}
		if id, ok := archive.ParsePointID(name); ok && (id.String() != name ||
			archive.LastVersion(&meta.Archive{Generation: id.Generation + 1}) < 0) {
			t.Errorf("point %s", id)
		}
		if id := (archive.TopicID{}); id.UnmarshalText([]byte(name)) == nil && id.String() != name {
			t.Errorf("topic %s", id)
		}
		if archive.IsArchiveID(name) && (len(name) != 16 || strings.ContainsAny(name, "/.\n")) {
			t.Error("an archive")
		}
	})
}
