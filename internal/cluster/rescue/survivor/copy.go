package survivor

import (
	"crypto/sha256"
	"crypto/subtle"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// CopyID derives the cluster id of an independent copy of the cluster `of` that starts with the given founding.
// Every surviving broker computes the same id by itself. Applied to the copy's id, CopyID returns the original id,
// which an interrupted recovery needs to read its old metadata.
func CopyID(of kafka.ClusterID, founding kafka.Founding) (id kafka.ClusterID) {
	mask := sha256.Sum256([]byte("holdfast copy " + founding.String()))
	subtle.XORBytes(id[:], of[:], mask[:])
	return id
}

// Copy returns the metadata image of an independent copy of a cluster. The copy has a different cluster id, so that
// its brokers and the original's reject each other, and it has no broker addresses. Deletion is paused until an
// operator resumes it, because retention would otherwise empty an old backup.
func Copy(image *meta.Image, id kafka.ClusterID) (*meta.Image, error) {
	records := image.Records()
	for i, r := range records {
		switch r := r.(type) {
		// The release that wrote an old snapshot can still be started on its copy. Raise the feature level, so that a release
		// which would ignore deletion.paused refuses the copy.
		case *meta.Cluster:
			records[i] = &meta.Cluster{ID: id, FeatureLevel: max(r.FeatureLevel, meta.LevelDeletion)}
		case *meta.Broker:
			nowhere := *r
			nowhere.Endpoints = nil
			// The broker's backup may predate its last start, and must be accepted because no newer data exists.
			nowhere.Starts = min(r.Starts, 1)
			records[i] = &nowhere
		}
	}
	records = append(records, &meta.Config{Resource: meta.ClusterResource(), Key: config.DeletionPausedKey, Value: new("true")})
	copied, _, err := meta.Empty().Apply(image.Offset(), records)
	return copied, err
}

// IsCopy reports whether a metadata image was produced by Copy. It works only before any broker has run on that
// image.
func IsCopy(image *meta.Image, self kafka.BrokerID) bool {
	b := image.Broker(self)
	return b != nil && len(b.Endpoints) == 0
}
