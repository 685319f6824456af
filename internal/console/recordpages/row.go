package recordpages

import (
	"fmt"
	"time"

	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/shell"
)

// row is an entry of a topic.
type row struct {
	scan.Entry
	Topic string
	keys  keyType
}

func rowsOf(s search, entries []scan.Entry) []row {
	rows := make([]row, len(entries))
	for i := range entries {
		rows[i] = row{entries[i], s.topic, s.keys}
	}
	return rows
}

func recordURL(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s/%d/%d", recordsURL(topic), partition, offset)
}

// URL is the address of its own page.
func (r row) URL() string { return r.ViewURL("") }

// ViewURL is the address of its page with the bytes shown in that way.
func (r row) ViewURL(view string) string {
	return r.keys.in(recordURL(r.Topic, r.Partition, r.Offset), "view", view)
}

// DownloadURL is the address of its key or value as a file.
func (r row) DownloadURL(part string) string {
	return recordURL(r.Topic, r.Partition, r.Offset) + "/" + part
}

// SameKey is the address of the search for its key; empty: no search can name it.
func (r row) SameKey() string {
	typed := typedForm(r.Key.Bytes)
	if r.keys.name != "" && isDecoded(r.Key) {
		typed = string(r.Key.Decoded.Text.Bytes)
	}
	if r.Key.Size <= 0 || r.Key.IsClipped() || len(typed) > typedMax {
		return ""
	}
	return r.keys.in(recordsURL(r.Topic), "key", typed)
}

// IsData reports whether it is a record of an application.
func (r row) IsData() bool { return r.Kind == scan.Data }

// lastTime is the end of the year 9999. A producer may give a record any time.
const lastTime = 253402300799999

// HasTime reports whether its time is one that a calendar has.
func (r row) HasTime() bool { return r.Time >= 0 && r.Time <= lastTime }

// When is its time.
func (r row) When() time.Time { return time.UnixMilli(r.Time).UTC() }

// MoreHeaders is how many of its headers are left out.
func (r row) MoreHeaders() int { return r.HeaderCount - len(r.Headers) }

// IsAborted reports whether readers of committed records never get it.
func (r row) IsAborted() bool { return r.IsData() && r.Outcome == scan.Aborted }

// IsUndecided reports whether its transaction may be open.
func (r row) IsUndecided() bool { return r.Outcome == scan.Open || r.Outcome == scan.Unstable }

// mark is a badge, and what it means.
type mark struct{ Title, Class, Meaning string }

// Marks are what is unusual about it.
func (r row) Marks() (list []mark) {
	if !r.IsData() {
		return nil
	}
	if r.Value.IsNull() {
		list = append(list, mark{"tombstone", "info", "Its value is null. In a compacted topic it deletes its key."})
	}
	switch {
	case r.Outcome == scan.Aborted:
		list = append(list, mark{"aborted", "bad", "Its transaction was aborted. Readers of committed records never get it."})
	case r.Outcome == scan.Open:
		list = append(list, mark{"open", "warn", "Its transaction was still open when this was read, and may be aborted."})
	case r.Outcome == scan.Unstable:
		list = append(list, mark{"maybe open", "warn",
			"It lies behind the last stable offset, and no marker was found near it: its transaction may still be open, or aborted."})
	case r.Held:
		list = append(list, mark{"held back", "warn", "Readers of committed records get it when an earlier transaction has ended."})
	}
	return list
}

// Note says what an entry is that is no record.
func (r row) Note() string {
	offsets := fmt.Sprintf("offsets %d to %d", r.Batch.BaseOffset, r.Batch.End()-1)
	if r.Batch.LastOffsetDelta == 0 {
		offsets = fmt.Sprintf("offset %d", r.Batch.BaseOffset)
	}
	switch {
	case r.Kind == scan.Marker && r.Outcome == scan.Committed:
		return fmt.Sprintf("This is the marker that commits a transaction of producer %d. Consumers never get it.", r.Batch.ProducerID)
	case r.Kind == scan.Marker:
		return fmt.Sprintf("This is the marker that aborts a transaction of producer %d. Consumers never get it.", r.Batch.ProducerID)
	case r.Kind == scan.GivenUp:
		return fmt.Sprintf("The records at %s were lost and given up: %s", offsets, shell.Visible(string(r.Value.Bytes)))
	case r.Kind == scan.TooLarge:
		return fmt.Sprintf("The batch at %s unpacks to more than %d MiB, and is neither shown nor searched here.",
			offsets, scan.UnpackedMax>>20)
	}
	return fmt.Sprintf("The batch at %s cannot be decoded, and is neither shown nor searched.", offsets)
}

// Command prints it in a terminal; empty: there is nothing to print.
func (r row) Command() string { return r.command(nil) }

// command names the registry, which may be nil, without its login.
func (r row) command(schemas *registry.Client) string {
	if r.Kind == scan.Marker || r.Kind == scan.GivenUp {
		return ""
	}
	line := shell.Holdfast("consume", r.Topic).With("-p", r.Partition, "-o", fmt.Sprintf("%d:%d", r.Offset, r.End))
	if r.keys.name != "" {
		line = line.With("--key-type", r.keys.name)
	}
	if r.Value.Decoded != nil || r.keys.name == "" && isDecoded(r.Key) {
		line = line.With("--decode")
		if schemas != nil {
			line = line.With("--schema-registry", schemas.String())
		}
	}
	return line.String()
}

// Transaction says whether it is part of one, and how that has ended.
func (r row) Transaction() string {
	return map[scan.Outcome]string{scan.NoTransaction: "none", scan.Committed: "committed", scan.Aborted: "aborted",
		scan.Open: "open", scan.Unstable: "not known yet"}[r.Outcome]
}
