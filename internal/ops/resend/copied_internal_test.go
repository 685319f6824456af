package resend

import (
	"fmt"
	"testing"
)

func TestIsSentElsewhere_NeedsADescribedTopic(t *testing.T) {
	l := &deadLetter{origin: topicPartition{topic: "jobs"}, job: jobHeaders{topicID: "the id of jobs"}}
	r := &run{ledger: &ledger{}, origins: map[string]*originTopic{}}
	r.ledger.copied.batchOf = map[fingerprint]*claimedBatch{l.fingerprint: {state: sent, claim: &claimSet{}}}
	for i := range targetsMax { // A run describes no further topics.
		r.origins[fmt.Sprint(i)] = &originTopic{}
	}
	if r.isSentElsewhere(t.Context(), l) || !r.mayBeSentElsewhere(t.Context(), l) {
		t.Error("a dead letter whose topic was not described must count as possibly sent, and not as sent")
	}
}
