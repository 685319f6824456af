package refusallog

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

// TestComplaints: one line a minute for each client and reason, and no more clients than
// are worth remembering.
func TestComplaints(t *testing.T) {
	var c Limiter
	now := time.Unix(1000, 0)
	x := Rejection{"10.0.0.1", 0, kafka.ErrCorruptMessage}
	if !c.IsNew(x, now) || c.IsNew(x, now.Add(59*time.Second)) || !c.IsNew(x, now.Add(time.Minute)) {
		t.Error("not once a minute")
	}
	if !c.IsNew(Rejection{"10.0.0.1", 0, kafka.ErrInvalidRecord}, now) || !c.IsNew(Rejection{"10.0.0.2", 0, kafka.ErrCorruptMessage}, now) {
		t.Error("another reason and another client are not new")
	}
	if !c.IsNew(Rejection{"10.0.0.1", 1, kafka.ErrCorruptMessage}, now) {
		t.Error("another request is not new")
	}
	for i := range 5000 {
		c.IsNew(Rejection{fmt.Sprint(i), 0, kafka.ErrCorruptMessage}, now)
	}
	if len(c.lastLogged) > rejectionsMax || c.IsNew(Rejection{"new", 0, kafka.ErrCorruptMessage}, now) {
		t.Errorf("%d are remembered", len(c.lastLogged))
	}
	if !c.IsNew(Rejection{"new", 0, kafka.ErrCorruptMessage}, now.Add(2*time.Minute)) {
		t.Error("the old ones are not forgotten")
	}
	for code, want := range map[kafka.ErrorCode]bool{kafka.ErrNotLeaderOrFollower: false, kafka.ErrNotEnoughReplicas: false, kafka.ErrKafkaStorageError: false,
		kafka.ErrUnknownTopicOrPartition: true, kafka.ErrCorruptMessage: true, kafka.ErrMessageTooLarge: true, kafka.ErrInvalidRecord: true} {
		if IsClientsFault(code) != want {
			t.Errorf("%v: want %v", code, want)
		}
	}
}
