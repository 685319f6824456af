package datadir

import "holdfast/internal/storage/log"

// LowerToEnds takes the remembered high watermarks of open logs back to where the logs end, durably.
// It is for logs that go on without what they have lost. Nothing may be appended to them meanwhile.
func (d *Dir) LowerToEnds(logs []*log.Log) error {
	if len(logs) == 0 {
		return nil
	}
	for _, l := range logs {
		d.lower(l, l.End())
	}
	return d.storePoints()
}
