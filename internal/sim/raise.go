package sim

import (
	"cmp"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/protocol/kafka"
)

// In some worlds with an operator every file has a short retention but that of one broker, the keeper, which has none. So the
// cluster keeps everything, and has to go on so when the keeper has left and the others' limit is raised.

const (
	raisedLimit  = "raised limit"
	flippedLimit = "flipped limit"
	retentionKey = "log.retention.ms"
)

// firstLimit is log.retention.ms in the first file of a broker; 0: it is drawn like any other line.
func (p *plan) firstLimit(id kafka.BrokerID) int {
	switch p.keeper {
	case 0:
		return 0
	case id:
		return -1
	}
	return 1000
}

// raiseLimit restarts a broker with a file that keeps a little more.
func raiseLimit(w *World) {
	n := w.someNode()
	if n == nil || n.limit <= 0 || !w.mayEnd(n) {
		return
	}
	n.limit += 500
	n.nextFile = w.drawFile(n.limit)
	w.happened(raisedLimit, "%s, to %d", n, n.limit)
	n.die(death{kind: processEnd, back: w.upTo(200 * time.Millisecond)})
}

// flipLimit has the topic keep next to nothing, or everything: a leader that misses the change would delete.
func flipLimit(w *World) {
	w.alterTopic(flippedLimit, "retention.ms", func() string { return []string{"500", "-1"}[w.r.IntN(2)] })
}

// lowerOnAnyChange decides, but when all files state a retention and one of them changes, it stores the safest of them.
func lowerOnAnyChange(image *meta.Image, in controller.Inputs, command controller.Command) ([]meta.Record, controller.Reply, error) {
	records, reply, err := controller.Decide(image, in, command)
	c, states := command.(controller.StateDefaults)
	if !states || err != nil || image.Stored() == nil {
		return records, reply, err
	}
	if old := image.Stated(c.Broker); old == nil || old.Values[retentionKey] == c.Values[retentionKey] {
		return records, reply, nil
	}
	next, safest := policy.Read(image).WithFile(c.Broker, c.Values).Settled(""), "0"
	for _, h := range next.Hosts {
		value := cmp.Or(h.Dynamic[retentionKey], h.File[retentionKey])
		if value == "" {
			return records, reply, nil
		}
		safest = policy.Safer(retentionKey, safest, value)
	}
	next.Stored[retentionKey] = safest
	return append(records, &meta.StoredDefaults{Values: next.Stored}), reply, nil
}
