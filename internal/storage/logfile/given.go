package logfile

import (
	"encoding/binary"
	"path"
	"slices"
	"strings"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/journal"
)

// AcceptedLoss is a range of offsets whose loss an operator has accepted, with the time and the reason of that
// decision.
type AcceptedLoss struct {
	Lost
	At     kafka.Timestamp // NoTimestamp if the time is unknown
	Reason string
}

// Waiver is the stored form of an AcceptedLoss, with the time and the reason in one text. The text is truncated if
// it comes from a small gap batch.
type Waiver struct {
	Lost
	Text string
}

// Parse splits the waiver's text into the time and the reason.
func (d Waiver) Parse() AcceptedLoss {
	g := AcceptedLoss{Lost: d.Lost, At: kafka.NoTimestamp, Reason: d.Text}
	const sample = "2000-01-01T00:00:00Z"
	n := min(len(d.Text), len(sample))
	at, err := time.Parse(time.RFC3339, d.Text[:n]+sample[n:])
	if err != nil {
		return g
	}
	if g.Reason = strings.TrimPrefix(d.Text[n:], " "); n == len(sample) {
		g.At = kafka.Timestamp(at.UnixMilli())
	}
	return g
}

// Waivers lists the accepted losses of a log, sorted by From. The slice is never changed in place.
type Waivers []Waiver

// waiversMax is the number of waivers kept per log. The waivers with the highest offsets are kept.
const waiversMax = 100

// Add returns the list with the waiver d added. If one waiver covers the offsets of another and its text is at
// least as long, only that waiver is kept.
func (all Waivers) Add(d Waiver) Waivers {
	covers := func(x, y Waiver) bool { return x.From <= y.From && y.To <= x.To && len(x.Text) >= len(y.Text) }
	if slices.ContainsFunc(all, func(x Waiver) bool { return covers(x, d) }) {
		return all
	}
	var next Waivers
	for _, x := range all {
		switch {
		case covers(d, x):
		case x.Text == d.Text && x.From <= d.To && d.From <= x.To: // merge the parts of a long gap that spans several batches
			d.From, d.To = min(x.From, d.From), max(x.To, d.To)
		default:
			next = append(next, x)
		}
	}
	at, _ := slices.BinarySearchFunc(next, d, func(x, d Waiver) int { return int(min(1, max(-1, x.From-d.From))) })
	next = slices.Insert(next, at, d)
	return next[max(0, len(next)-waiversMax):]
}

// CutSuffix returns the waivers for offsets below `end`. It is used after a truncation, because the higher offsets
// will be reused.
func (all Waivers) CutSuffix(end kafka.Offset) (next Waivers) {
	for _, d := range all {
		if d.To = min(d.To, end); d.From < d.To {
			next = append(next, d)
		}
	}
	return next
}

// Gaps returns the list with a waiver added for each gap batch among the whole batches in b.
func (all Waivers) Gaps(b []byte) Waivers {
	for len(b) > 0 {
		h, err := record.ParseHeader(b)
		if err != nil || h.Size() > len(b) {
			return all
		}
		if h.IsGap() {
			d := Waiver{Lost{h.BaseOffset, h.End()}, record.GapReason(b[:h.Size()])}
			if g := d.Parse(); g.Reason == "" && g.At == kafka.NoTimestamp {
				d.Text = "" // a truncated timestamp carries no information
			}
			all = all.Add(d)
		}
		b = b[h.Size():]
	}
	return all
}

const waiversMagic = "HFgu"

// waiverTextMax is the maximum number of bytes of a waiver's text that are stored.
const waiverTextMax = 400

func (all Waivers) encode(key journal.Key) []byte {
	return seal(waiversMagic, func(dst []byte) []byte {
		dst = appendKey(dst, key)
		for _, d := range all {
			text := d.Text[:min(len(d.Text), waiverTextMax)]
			dst = binary.BigEndian.AppendUint64(dst, uint64(d.From))
			dst = binary.BigEndian.AppendUint64(dst, uint64(d.To))
			dst = binary.BigEndian.AppendUint32(dst, uint32(len(text)))
			dst = append(dst, text...)
		}
		return dst
	})
}

// ReadWaivers reads the file of accepted losses in the log directory `dir`. The file is only informational, so a
// missing or corrupt file yields nil.
func ReadWaivers(fsys vfs.FS, dir string, key journal.Key) (all Waivers) {
	raw, err := vfs.ReadFile(fsys, path.Join(dir, NameGiven), SmallFileMax)
	if err != nil {
		return nil
	}
	body, err := unseal(waiversMagic, raw)
	f := fields{body}
	if err != nil || len(body) < keySize || f.key() != key {
		return nil
	}
	for len(f.b) >= 20 {
		d := Waiver{Lost: Lost{kafka.Offset(f.i64()), kafka.Offset(f.i64())}}
		n := int64(f.u32())
		if n > int64(len(f.b)) {
			return nil
		}
		d.Text, f.b = string(f.b[:n]), f.b[n:]
		all = append(all, d)
	}
	return all
}

// StoreWaivers durably replaces the file of accepted losses in the log directory `dir`.
func StoreWaivers(fsys vfs.FS, dir string, key journal.Key, all Waivers) error {
	return vfs.WriteFile(fsys, path.Join(dir, NameGiven), all.encode(key))
}
