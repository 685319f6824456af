package recordpages

import (
	"fmt"
	"time"
	"unicode/utf8"

	"holdfast/internal/console"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/shell"
	"holdfast/internal/security/access"
)

// row is one entry of the record list: a record, a transaction marker or an unreadable batch.
type row struct {
	scan.Entry
	// IsEvicted is true if only the store of a tiered topic has the record. Lists of records do not set it.
	IsEvicted bool
	Topic     string
	keys      keyType
	writes    writePermission
}

// writePermission says whether the user may write to the record's own topic, and whether to any topic.
type writePermission struct{ here, anywhere bool }

func writePermissionOf(r *console.Request) writePermission {
	here := r.Allows(access.Write, access.Topic, r.PathValue("topic"))
	return writePermission{here: here, anywhere: here || r.Allows(access.Write, access.Topic, console.AnyName)}
}

func rowsOf(s search, entries []scan.Entry) []row {
	rows := make([]row, len(entries))
	for i := range entries {
		rows[i] = row{Entry: entries[i], Topic: s.topic, keys: s.keys, writes: s.writes}
	}
	return rows
}

func recordURL(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s/%d/%d", recordsURL(topic), partition, offset)
}

// URL returns the URL of the record's own page.
func (r row) URL() string { return r.ViewURL("") }

// ViewURL returns the URL of the record's page in the given view (JSON, text or hex).
func (r row) ViewURL(view string) string {
	return r.keys.urlWith(recordURL(r.Topic, r.Partition, r.Offset), "view", view)
}

// MayWrite reports whether the user may write the record to some topic.
func (r row) MayWrite() bool { return r.IsData() && r.writes.anywhere }

// AgainURL returns the URL of the dialog that writes a copy of the record. A user who may not write to the record's topic
// is asked for another topic first.
func (r row) AgainURL() string {
	if !r.writes.here {
		return recordURL(r.Topic, r.Partition, r.Offset) + "/again"
	}
	return recordURL(r.Topic, r.Partition, r.Offset) + "/again?plan=1"
}

// EditURL returns the URL of the dialog that writes an edited copy of the record.
func (r row) EditURL() string { return recordURL(r.Topic, r.Partition, r.Offset) + "/edit" }

// SameKey returns the URL of a search for the record's key. It returns "" if the key is null, empty or too long to
// search for.
func (r row) SameKey() string {
	typed := searchTerm(r.Key.Bytes)
	if r.keys.name != "" && isDecoded(r.Key) {
		typed = string(r.Key.Decoded.Text.Bytes)
	}
	if r.Key.Size <= 0 || r.Key.IsClipped() || len(typed) > inputBytesMax {
		return ""
	}
	return r.keys.urlWith(recordsURL(r.Topic), "key", typed)
}

// KeyWidth returns the class of width that the key needs in the list. The widest class in a list sets the width of the
// column, also when rows are added later (records.css).
func (r row) KeyWidth() int {
	length := utf8.RuneCountInString(line(readable(r.Key), 40))
	if n := numberIn(r.Key); n != nil {
		length += len(fmt.Sprint(n.Value, " "))
	}
	for _, width := range []int{6, 12, 18, 24} {
		if length <= width {
			return width
		}
	}
	return 36
}

// IsData reports whether the row is an application's record, and not a marker or an unreadable batch.
func (r row) IsData() bool { return r.Kind == scan.Data }

// timestampMax is the end of the year 9999 in Unix milliseconds. Producers can set any timestamp, including later
// ones.
const timestampMax = 253402300799999

// HasTime reports whether the record's timestamp is between 1970 and the year 9999.
func (r row) HasTime() bool { return r.Time >= 0 && r.Time <= timestampMax }

// When returns the record's timestamp in UTC.
func (r row) When() time.Time { return time.UnixMilli(r.Time).UTC() }

// MoreHeaders returns the number of the record's headers that are not shown.
func (r row) MoreHeaders() int { return r.HeaderCount - len(r.Headers) }

// IsAborted reports whether the record belongs to an aborted transaction, so that read_committed consumers never
// receive it.
func (r row) IsAborted() bool { return r.IsData() && r.Outcome == scan.Aborted }

// IsUndecided reports whether the record's transaction may still be open.
func (r row) IsUndecided() bool { return r.Outcome == scan.Open || r.Outcome == scan.Unstable }

// badge is a label shown next to a record, with its CSS class and an explanation.
type badge struct{ Title, Class, Meaning string }

// Marks returns the badges for a record, such as "tombstone" or "aborted".
func (r row) Marks() (list []badge) {
	if !r.IsData() {
		return nil
	}
	if r.Value.IsNull() {
		list = append(list, badge{"tombstone", "info", "Its value is null. In a compacted topic it deletes its key."})
	}
	switch {
	case r.Outcome == scan.Aborted:
		list = append(list, badge{"aborted", "bad", "Its transaction was aborted. Consumers with read_committed never get it."})
	case r.Outcome == scan.Open:
		list = append(list, badge{"open", "warn", "Its transaction was still open when this was read, and may be aborted."})
	case r.Outcome == scan.Unstable:
		list = append(list, badge{"maybe open", "warn",
			"It is past the last stable offset, and no marker was found near it. Its transaction may be open or aborted."})
	case r.Held:
		list = append(list, badge{"held back", "warn", "Consumers with read_committed get it when an earlier transaction has ended."})
	}
	return list
}

// Note returns the explanation for a row that is not a data record, such as a transaction marker or an unreadable
// batch.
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
	case r.Kind == scan.Lost:
		return fmt.Sprintf("The records at %s were lost: %s", offsets, shell.Visible(string(r.Value.Bytes)))
	case r.Kind == scan.TooLarge:
		return fmt.Sprintf("The batch at %s unpacks to more than %d MiB, and is neither shown nor searched here.",
			offsets, scan.UnpackedMax>>20)
	}
	return fmt.Sprintf("The batch at %s cannot be decoded, and is neither shown nor searched.", offsets)
}

// Command returns the CLI command that prints the record. It returns "" for a marker or for lost records.
func (r row) Command() string { return r.command(nil) }

// command builds the `holdfast consume` command for the record. If `schemas` is not nil, the command includes that
// registry's address, without credentials.
func (r row) command(schemas *schemalookup.Client) string {
	if r.Kind == scan.Marker || r.Kind == scan.Lost {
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

// Transaction returns the state of the record's transaction as text, or "none" if the record is not transactional.
func (r row) Transaction() string {
	return map[scan.Outcome]string{scan.NoTransaction: "none", scan.Committed: "committed", scan.Aborted: "aborted",
		scan.Open: "open", scan.Unstable: "not known yet"}[r.Outcome]
}
