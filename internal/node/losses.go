package node

import (
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/serving/admin"
)

// lossLedger is the loss ledger of an image, for the admin door.
func lossLedger(image *meta.Image) admin.LossLedger {
	ledger := admin.LossLedger{Kept: image.FeatureLevel() >= meta.LevelDeletion, Offset: image.Offset(), Entries: []admin.Incident{}}
	for _, x := range image.Incidents() {
		shown := admin.Incident{Number: x.Number, Cause: x.Cause.String(), Loss: x.Cause.IsLoss(), Open: x.IsOpen(),
			Statement: statementOf(x.Statement), Partitions: x.Partitions, Ranges: []admin.IncidentRange{}, Folded: x.Folded}
		for _, r := range x.Ranges {
			shown.Ranges = append(shown.Ranges,
				admin.IncidentRange{Topic: r.Topic, Partition: r.Partition, From: r.From, To: r.To, Text: r.String()})
		}
		if x.Accepted != nil {
			accepted := statementOf(*x.Accepted)
			shown.Accepted = &accepted
		}
		ledger.Entries = append(ledger.Entries, shown)
	}
	return ledger
}

func statementOf(s meta.Statement) admin.Statement {
	return admin.Statement{Time: time.UnixMilli(int64(s.At)).UTC(), Principal: s.By, Reason: s.Reason}
}
