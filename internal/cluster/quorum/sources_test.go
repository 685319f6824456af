package quorum

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
)

func TestSources_WhoHasFailedIsLeftAloneWhenTheLeaderChanges(t *testing.T) {
	var s sources
	s.told(1, pullPatience, context.DeadlineExceeded)
	for _, nodes := range [][]kafka.BrokerID{{1, 2, 3}, {2, 1, 3}, {3, 1, 2}} {
		node, patience := s.next(sight{nodes: nodes})
		if s.told(node, time.Millisecond, nil); node == 1 || patience != pullPatience {
			t.Errorf("of %v it asks %d, and waits for %v", nodes, node, patience)
		}
	}
}

func TestSources_ASlowAnswerGetsThrough(t *testing.T) {
	const takes = 9 * time.Second
	var s sources
	three := sight{nodes: []kafka.BrokerID{1, 2, 3}}
	for tries := 0; ; tries++ {
		node, patience := s.next(three)
		if patience > takes {
			s.told(node, takes, nil)
			break
		}
		if s.told(node, patience, context.DeadlineExceeded); tries > 10 {
			t.Fatalf("it still waits for only %v", patience)
		}
	}
	node, patience := s.next(three)
	s.told(node, time.Millisecond, nil)
	if _, then := s.next(three); patience < takes || then != pullPatience {
		t.Errorf("it waits for %v after a slow answer, and for %v after a quick one", patience, then)
	}
	for _, v := range []sight{{nodes: three.nodes[:1]}, {nodes: three.nodes, empty: true}} {
		if _, patience := s.next(v); patience < takes {
			t.Errorf("%+v: it waits for only %v", v, patience)
		}
	}
}
