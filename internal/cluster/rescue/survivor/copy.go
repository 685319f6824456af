package survivor

import (
	"crypto/sha256"
	"crypto/subtle"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// CopyID is the id of the copy of a cluster that begins with that founding. Every survivor works it out for itself. Of the
// copy's id it gives the original's back, which an interrupted recovery needs to read its old metadata.
func CopyID(of kafka.ClusterID, founding kafka.Founding) (id kafka.ClusterID) {
	mask := sha256.Sum256([]byte("holdfast copy " + founding.String()))
	subtle.XORBytes(id[:], of[:], mask[:])
	return id
}

// Copy is the image of a cluster that has nothing to do with the original any more. It has another id, so that their brokers
// refuse each other, and knows no address. It deletes nothing until an operator says so: retention would empty an old backup.
func Copy(image *meta.Image, id kafka.ClusterID) (*meta.Image, error) {
	records := image.Records()
	for i, r := range records {
		switch r := r.(type) {
		case *meta.Cluster: // a program that does not know the pause must not open it
			records[i] = &meta.Cluster{ID: id, FeatureLevel: max(r.FeatureLevel, meta.LevelDeletion)}
		case *meta.Broker:
			nowhere := *r
			nowhere.Endpoints = nil
			nowhere.Starts = min(r.Starts, 1) // its backup may be from before its last start, and is all there is
			records[i] = &nowhere
		}
	}
	records = append(records, &meta.Config{Resource: meta.ClusterResource(), Key: config.DeletionPausedKey, Value: new("true")})
	copied, _, err := meta.Empty().Apply(image.Offset(), records)
	return copied, err
}

// IsCopy reports whether an image that no broker has run on yet was made by Copy.
func IsCopy(image *meta.Image, self kafka.BrokerID) bool {
	b := image.Broker(self)
	return b != nil && len(b.Endpoints) == 0
}
