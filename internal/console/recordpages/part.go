package recordpages

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"

	"holdfast/internal/ops/scan"
)

// These are the ids of a record's key and value. Its headers have the ids header-0, header-1 and so on.
const keyID, valueID = "key", "value"

// part is a record's key, its value, or the value of one of its headers.
type part struct {
	scan.Field
	ID    string // ID names the part in URLs and forms.
	Title string // Title is "Key", "Value" or the header's name.
}

// partsOf returns the key, the value and the headers of an entry, in that order.
func partsOf(e scan.Entry) []part {
	parts := []part{{e.Key, keyID, "Key"}, {e.Value, valueID, "Value"}}
	for i, h := range e.Headers {
		parts = append(parts, part{h.Value, fmt.Sprint("header-", i), line(h.Name, headerBytesMin)})
	}
	return parts
}

// IsHeader reports whether the part is neither the key nor the value.
func (p part) IsHeader() bool { return p.ID != keyID && p.ID != valueID }

// RootCause returns the last cause in a Java stack trace. It returns "" for a clipped part, whose last cause is unknown.
func (p part) RootCause() string {
	const label, causeBytesMax = "\nCaused by: ", 1 << 10
	start := bytes.LastIndex(p.Bytes, []byte(label))
	if start < 0 || p.IsClipped() {
		return ""
	}
	cause, _, _ := bytes.Cut(p.Bytes[start+len(label):], []byte("\n\t"))
	cause = bytes.TrimSpace(cause)
	return line(scan.Field{Bytes: cause, Size: len(cause)}, causeBytesMax)
}

// shownPart is the data of the "part" template, which shows keys, values and headers alike.
type shownPart struct {
	part
	Record  *row
	View    string // View is the view that the user has chosen, or empty.
	Content formattedField
}

// shownParts holds the parts of one record.
type shownParts struct {
	Key, Value shownPart
	Headers    []shownPart
}

const (
	// The headers of a record share headersBytesMax, and as many lines as the value has. When those are used up, each
	// further header gets headerBytesMin and headerLinesMin.
	headersBytesMax, headerBytesMin, headerLinesMin = 256 << 10, 1 << 10, 4
	// shortBytesMax is the size up to which a part can be shown on one line.
	shortBytesMax = 160
)

// Parts formats the record in a view. `lines` limits the value's JSON or hex.
func (r row) Parts(view string, lines int) shownParts {
	show := func(p part, lines int) shownPart { return shownPart{p, &r, view, content(p.Field, view, lines)} }
	parts := partsOf(r.Entry)
	shown, bytesLeft := shownParts{Key: show(parts[0], max(lines/4, 32)), Value: show(parts[1], lines)}, headersBytesMax
	for _, p := range parts[2:] {
		p.Bytes = p.Bytes[:min(len(p.Bytes), max(bytesLeft, headerBytesMin))]
		header := show(p, max(lines, headerLinesMin))
		bytesLeft -= header.Content.Bytes
		for _, piece := range header.Content.Pieces {
			lines -= strings.Count(piece.Text, "\n")
		}
		shown.Headers = append(shown.Headers, header)
	}
	return shown
}

// IsShort reports whether the part needs no box: it is null or empty, or a header with a number or one line of text.
func (p shownPart) IsShort() bool {
	if readable(p.Field).Size <= 0 {
		return true
	}
	isOneLine := p.Content.View == viewText && p.Size <= shortBytesMax && !strings.ContainsAny(string(p.Bytes), "\n\t")
	return p.IsHeader() && p.View == "" && (isOneLine || p.Number() != nil)
}

// Number returns the part as a number, or nil. The hex view also reads as a number what looks like text.
func (p shownPart) Number() *number {
	if p.View == viewHex {
		return numberOf(p.Field)
	}
	return numberIn(p.Field)
}

// DownloadURL returns the URL of the part's bytes.
func (p shownPart) DownloadURL() string {
	return recordURL(p.Record.Topic, p.Record.Partition, p.Record.Offset) + "/" + p.ID
}

// CopyURL returns the URL of the text for the Copy button, which is complete even if the page shows only its beginning.
func (p shownPart) CopyURL() string {
	return p.Record.keys.urlWith(p.DownloadURL(), "as", viewText, "view", p.View)
}

// clipboardText returns a whole field as decoded JSON, as the stored text, or else in hex.
func clipboardText(f scan.Field, view string) []byte {
	if text, isText := textOf(readable(f)); isText && view != viewHex {
		return text
	}
	return hex.AppendEncode(nil, f.Bytes)
}
