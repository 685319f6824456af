package txnmarker

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// RefuseIfInDoubt returns the refusal of an operator's WriteTxnMarkers request that would decide a transaction in
// doubt without `holdfast txn resolve`. Such a transaction may have its commit marker in another partition, and only
// that command looks at all partitions. The Code of the result is ErrNone if the request may proceed.
//
// `found` is the coordinators' reply to a Query, and isOpenHere says whether the partition has the transaction open.
// coordinatorEpoch comes from the request, and is neither CoordinatorOnly nor PartitionOnly. `txn resolve` decides at
// the coordinator with CoordinatorOnly, and then sends -1 to the partitions. Kafka's tool never sends a negative epoch.
func RefuseIfInDoubt(found Answer, q Question, isOpenHere bool, coordinatorEpoch int32) Answer {
	isUnknown := found.Finding == Unknown && isOpenHere
	if found.Code == kafka.ErrNone && (found.Finding == InDoubt || isUnknown && coordinatorEpoch >= 0) {
		found.Code = kafka.ErrInvalidTxnState
		found.Message = fmt.Sprintf("the transaction of producer %d is in doubt, and may be committed in other partitions; "+
			"`holdfast txn describe --producer-id %d` shows it, and `holdfast txn resolve` ends it", q.Producer.ID, q.Producer.ID)
	}
	return found
}
