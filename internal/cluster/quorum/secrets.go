package quorum

import (
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
)

// HoldsSecret reports whether a record value is a metadata log entry that must not be displayed, because it
// contains SCRAM keys or the value of a sensitive setting.
func HoldsSecret(value []byte) bool {
	if len(value) <= entryHead || value[0] != entryVersion || value[1] != 0 {
		return false
	}
	records, err := meta.DecodeRecords(value[entryHead:])
	if err != nil {
		return false
	}
	for _, r := range records {
		switch r := r.(type) {
		case *meta.Credential:
			return true
		case *meta.Config:
			if k, known := config.BrokerKey(r.Key); known && k.Sensitive && r.Value != nil {
				return true
			}
		}
	}
	return false
}
