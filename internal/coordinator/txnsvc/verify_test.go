package txnsvc

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// onlyTopic returns a topic lookup that knows only topic ID 1, whose name has the maximum length.
func onlyTopic() func(kafka.TopicID) *meta.Topic {
	topic := &meta.Topic{ID: kafka.TopicID{1}, Name: strings.Repeat("n", 249)}
	return func(id kafka.TopicID) *meta.Topic {
		if id != topic.ID {
			return nil
		}
		return topic
	}
}

func claimOn(topic byte, index int, id kafka.ProducerID, epoch kafka.ProducerEpoch) Claim {
	return Claim{Partition: kafka.TopicIDPartition{TopicID: kafka.TopicID{topic}, Partition: kafka.PartitionIndex(index)},
		ProducerID: id, ProducerEpoch: epoch}
}

// A verification request covers one producer ID and epoch. Claims that it omits must be rejected, so that the
// coordinator's approval cannot apply to them.
func TestGather_RefusesWhatItDoesNotAsk(t *testing.T) {
	q, verdicts := buildVerifyRequest([]Claim{claimOn(2, 0, 7, 1), claimOn(1, 0, 7, 1), claimOn(1, 0, 7, 1), claimOn(1, 0, 8, 1),
		claimOn(1, 0, 7, 2)}, onlyTopic())
	if len(q.Partitions) != 1 || q.ProducerID != 7 || q.ProducerEpoch != 1 {
		t.Errorf("asked: %+v", q)
	}
	for i, want := range []kafka.ErrorCode{kafka.ErrConcurrentTransactions, kafka.ErrNone, kafka.ErrNone,
		kafka.ErrInvalidProducerIDMapping, kafka.ErrConcurrentTransactions} {
		if verdicts[i].Code != want {
			t.Errorf("claim %d: %v, want %v", i, verdicts[i].Code, want)
		}
	}
}

// A verification request must fit the frame limit. Produce identifies topics by ID, so a verification with topic
// names could be several times larger than the Produce request.
func TestGather_FitsAFrame(t *testing.T) {
	var claims []Claim
	for i := range 100_000 {
		claims = append(claims, claimOn(1, i, 7, 1))
	}
	q, verdicts := buildVerifyRequest(claims, onlyTopic())
	if most, _ := wire.Limits(wire.KeyVerifyTransaction); len(q.Append(nil, 0)) > most {
		t.Errorf("%d partitions do not fit into %d bytes", len(q.Partitions), most)
	}
	if last := verdicts[len(verdicts)-1]; last.Code != kafka.ErrConcurrentTransactions {
		t.Errorf("a claim that was not asked about: %+v", last)
	}
}
