package logfile

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"strconv"

	"holdfast/internal/protocol/kafka"
)

// EpochStart says at which offset a leader epoch begins in this log.
type EpochStart struct {
	Epoch kafka.LeaderEpoch
	Start kafka.Offset
}

// Epochs is the leader epoch cache of KIP-101: both fields ascend strictly. A
// slice is never changed in place, so that a copy of the header is a snapshot.
type Epochs []EpochStart

// Assign notes that epoch begins at start. It reports false, and changes
// nothing, when the epoch is the latest one already. Entries that the new one
// contradicts (a later epoch, or a start at or above) are dropped: the log was
// cut below them.
func (e Epochs) Assign(epoch kafka.LeaderEpoch, start kafka.Offset) (Epochs, bool) {
	if epoch < 0 || (len(e) > 0 && e[len(e)-1].Epoch == epoch) {
		return e, false
	}
	n := sort.Search(len(e), func(i int) bool { return e[i].Epoch >= epoch || e[i].Start >= start })
	return append(e[:n:n], EpochStart{epoch, start}), true
}

// CutSuffix drops what begins at or above end.
func (e Epochs) CutSuffix(end kafka.Offset) Epochs {
	n := sort.Search(len(e), func(i int) bool { return e[i].Start >= end })
	return e[:n:n]
}

// CutPrefix drops the epochs that ended at or below start and lets the one that
// start is in begin there.
func (e Epochs) CutPrefix(start kafka.Offset) Epochs {
	n := sort.Search(len(e), func(i int) bool { return e[i].Start > start })
	if n == 0 {
		return e
	}
	kept := slices.Clone(e[n-1:])
	kept[0].Start = start
	return kept
}

// KeepBelow drops all but the last `most` of the epochs that begin below start.
func (e Epochs) KeepBelow(start kafka.Offset, most int) Epochs {
	return e[max(0, len(e.CutSuffix(start))-most):]
}

// Within drops the epochs that ended at or below base.
func (e Epochs) Within(base kafka.Offset) Epochs {
	for len(e) > 1 && e[1].Start <= base {
		e = e[1:]
	}
	return e
}

// Latest is the newest epoch, NoLeaderEpoch when there is none.
func (e Epochs) Latest() kafka.LeaderEpoch {
	if len(e) == 0 {
		return kafka.NoLeaderEpoch
	}
	return e[len(e)-1].Epoch
}

// End answers Kafka's OffsetForLeaderEpoch in a log that ends at logEnd:
//
//	the latest epoch         that epoch, logEnd
//	an epoch above it        NoLeaderEpoch, NoOffset
//	below every known one    the epoch asked for, the start of the first known
//	otherwise                the largest known one at or below, the next one's start
func (e Epochs) End(epoch kafka.LeaderEpoch, logEnd kafka.Offset) (kafka.LeaderEpoch, kafka.Offset) {
	if epoch < 0 || epoch > e.Latest() {
		return kafka.NoLeaderEpoch, kafka.NoOffset
	}
	if epoch == e.Latest() {
		return epoch, logEnd
	}
	higher := sort.Search(len(e), func(i int) bool { return e[i].Epoch > epoch })
	if higher == 0 {
		return epoch, e[0].Start
	}
	return e[higher-1].Epoch, e[higher].Start
}

// Floor is the largest epoch at or below epoch, and where it ends: at the start of
// the next one or at logEnd. Where there is none: NoLeaderEpoch and the start of
// the first, or logEnd without any.
func (e Epochs) Floor(epoch kafka.LeaderEpoch, logEnd kafka.Offset) (kafka.LeaderEpoch, kafka.Offset) {
	higher := sort.Search(len(e), func(i int) bool { return e[i].Epoch > epoch })
	end := logEnd
	if higher < len(e) {
		end = e[higher].Start
	}
	if higher == 0 {
		return kafka.NoLeaderEpoch, end
	}
	return e[higher-1].Epoch, end
}

// At is the epoch that offset was appended in.
func (e Epochs) At(offset kafka.Offset) (kafka.LeaderEpoch, bool) {
	n := sort.Search(len(e), func(i int) bool { return e[i].Start > offset })
	if n == 0 {
		return kafka.NoLeaderEpoch, false
	}
	return e[n-1].Epoch, true
}

// EpochsFileMax bounds the file that is believed, in bytes: a million entries.
const EpochsFileMax = 32 << 20

// Encode returns Kafka's leader-epoch-checkpoint file: version 0, the number of
// entries, and an entry a line.
func (e Epochs) Encode() []byte {
	out := fmt.Appendf(nil, "0\n%d\n", len(e))
	for _, s := range e {
		out = fmt.Appendf(out, "%d %d\n", s.Epoch, s.Start)
	}
	return out
}

// DecodeEpochs reads what Encode wrote. The error is a *CorruptionError without
// a file.
func DecodeEpochs(b []byte) (Epochs, error) {
	lines := bytes.Split(b, []byte("\n"))
	if len(lines) < 3 || string(lines[0]) != "0" || len(lines[len(lines)-1]) != 0 {
		return nil, Corrupt("", 0, ErrContent, "not a version 0 checkpoint")
	}
	n, err := strconv.Atoi(string(lines[1]))
	if err != nil || n != len(lines)-3 {
		return nil, Corrupt("", 2, ErrTruncated, "%q entries in %d lines", lines[1], len(lines)-3)
	}
	out := make(Epochs, 0, n)
	for i, line := range lines[2 : 2+n] {
		epochText, startText, ok := bytes.Cut(line, []byte(" "))
		epoch, err1 := strconv.ParseInt(string(epochText), 10, 32)
		start, err2 := strconv.ParseInt(string(startText), 10, 64)
		s := EpochStart{kafka.LeaderEpoch(epoch), kafka.Offset(start)}
		switch {
		case !ok || err1 != nil || err2 != nil || epoch < 0 || start < 0:
			return nil, Corrupt("", 0, ErrContent, "line %d: %q", i+3, line)
		case i > 0 && (s.Epoch <= out[i-1].Epoch || s.Start <= out[i-1].Start):
			return nil, Corrupt("", 0, ErrOrder, "line %d: %q", i+3, line)
		}
		out = append(out, s)
	}
	return out, nil
}
