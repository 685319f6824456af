package recordpages

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/scan"
)

// recordClip limits how much of a record the single-record page shows. Each part can be downloaded in full.
var recordClip = scan.Clip{Key: 16 << 10, Value: 256 << 10, Header: 64 << 10, Headers: 200}

// recordPage is the data of the "record" template, which shows a single record.
type recordPage struct {
	row
	View string
	// Command is the CLI command that prints the record. Unlike row.Command, it includes the schema registry's
	// address.
	Command string
	// Before and After are the URLs of the previous and next records; Before is empty at offset 0. From is the URL
	// of the record list starting at this record.
	Before, After, From string
}

// entryOf reads the record at the topic, partition and offset in the request path.
func (p *pages) entryOf(r *console.Request, clip scan.Clip, d scan.Decoders) (row, error) {
	topic, err := openTopic(r)
	if err != nil {
		return row{}, err
	}
	partition, err := strconv.ParseUint(r.PathValue("partition"), 10, 31)
	if _, exists := topic.Partitions[int32(partition)]; err != nil || !exists {
		return row{}, console.NotFound("topic %s has no partition %q", topic.Topic, r.PathValue("partition"))
	}
	offset, err := parseOffset(r.PathValue("offset"))
	if err != nil {
		return row{}, err
	}
	e, err := p.scanner.One(r.Context(), topic, scan.Position{Partition: int32(partition), Offset: offset}, clip, d)
	if errors.Is(err, scan.ErrNoRecord) {
		return row{}, console.NotFound("partition %d of topic %s has %v", partition, topic.Topic, err)
	}
	only := scan.Cursor{{Partition: int32(partition), From: offset, To: offset + 1}}
	isEvicted := err == nil && scan.Evicted(r.Context(), topic, only) > 0
	return row{Entry: e, Topic: topic.Topic, IsEvicted: isEvicted}, err
}

func (p *pages) showRecord(r *console.Request) error {
	keys, err := parseKeyType(r.FormValue("keys"))
	if err != nil {
		return err
	}
	e, err := p.entryOf(r, recordClip, p.decoders(r, keys))
	if err != nil {
		return err
	}
	e.keys, e.writes = keys, writePermissionOf(r)
	first, end := e.Offset, e.End
	if !e.IsData() { // An entry that is not a data record, such as a marker, represents its whole batch.
		first, end = int64(e.Batch.BaseOffset), int64(e.Batch.End())
	}
	data := recordPage{row: e, View: r.FormValue("view"), After: keys.urlWith(recordURL(e.Topic, e.Partition, end)),
		From: keys.urlWith(recordsURL(e.Topic), "partition", fmt.Sprint(e.Partition), "offset", fmt.Sprint(e.Offset))}
	data.Command = e.command(p.schemas)
	if first > 0 {
		data.Before = keys.urlWith(recordURL(e.Topic, e.Partition, first-1))
	}
	return r.Render(console.Page{Topic: e.Topic, Template: "record", Data: data})
}

// download sends the bytes of a record's key, value or header as a file. With the query as=text, it sends the text for
// the Copy button instead.
func (p *pages) download(r *console.Request) error {
	name, asText := r.PathValue("part"), r.FormValue("as") == viewText
	keys, err := parseKeyType(r.FormValue("keys"))
	if err != nil {
		return err
	}
	var decoders scan.Decoders
	if asText && r.FormValue("view") == "" {
		decoders = p.decoders(r, keys)
	}
	if err := p.beginDownload(r); err != nil {
		return err
	}
	defer p.endDownload()
	e, err := p.entryOf(r, wholeClip, decoders)
	if err != nil {
		return err
	}
	if !e.IsData() {
		return console.NotFound("%s", e.Note())
	}
	parts := partsOf(e.Entry)
	at := slices.IndexFunc(parts, func(x part) bool { return x.ID == name })
	if at < 0 {
		return console.NotFound("that record has no %q; expected key, value, or a header such as header-0", name)
	}
	if parts[at].IsNull() {
		return console.NotFound("the %s of that record is null", name)
	}
	body := parts[at].Bytes
	if asText {
		body = clipboardText(parts[at].Field, r.FormValue("view"))
	}
	return r.Download(fmt.Sprintf("%s-%d-%d.%s", e.Topic, e.Partition, e.Offset, name), body)
}

// beginDownload waits until the request may hold whole records in memory. Such requests are limited, because each keeps
// its bytes until the browser has received them. After a success, the caller must call endDownload.
func (p *pages) beginDownload(r *console.Request) error {
	select {
	case p.downloads <- struct{}{}:
		return nil
	case <-r.Context().Done():
		return failure.WithFix(errors.New("other downloads keep this broker busy"), "Try again, or use `holdfast consume`.")
	}
}

func (p *pages) endDownload() { <-p.downloads }

// wholeClip keeps all bytes of a record. It limits only the number of headers, because each takes memory of its own.
var wholeClip = scan.Clip{Key: math.MaxInt, Value: math.MaxInt, Header: math.MaxInt, Headers: 10_000}

// isWhole reports whether an entry has all bytes of its record, and all of its decoded key and value.
func isWhole(e scan.Entry) bool {
	isClipped := func(f scan.Field) bool { return f.IsClipped() || isDecoded(f) && f.Decoded.Text.IsClipped() }
	return !isClipped(e.Key) && !isClipped(e.Value) && len(e.Headers) == e.HeaderCount &&
		!slices.ContainsFunc(e.Headers, func(h scan.Header) bool { return h.Name.IsClipped() || h.Value.IsClipped() })
}

// kafkaRecord returns an entry's key, value and headers as a record without a position.
func kafkaRecord(e scan.Entry) *kgo.Record {
	r := &kgo.Record{Key: e.Key.Bytes, Value: e.Value.Bytes}
	for _, h := range e.Headers {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(h.Name.Bytes), Value: h.Value.Bytes})
	}
	return r
}
