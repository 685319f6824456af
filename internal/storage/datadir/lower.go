package datadir

import "holdfast/internal/storage/log"

// LowerToEnds durably lowers the stored high watermark of each given open log to its log end offset. This is needed
// for logs that continue after losing records. The caller must prevent appends to these logs during the call.
func (d *Dir) LowerToEnds(logs []*log.Log) error {
	if len(logs) == 0 {
		return nil
	}
	for _, l := range logs {
		d.lower(l, l.End())
	}
	return d.storePoints()
}
