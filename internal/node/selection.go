package node

import (
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// selector shows some partitions of one topic, and looks at no others.
type selector struct{ n *Node }

// view has the selected replicas that are open here, and who writes to their topic with weak acks.
func (x selector) view(s admin.Selection) admin.View {
	n := x.n
	if !n.built.Load() {
		return n.viewOfStart()
	}
	v := admin.View{Broker: n.dir.Identity().NodeID, Storage: admin.Storage{Full: n.dir.Full()}}
	t := n.quorum.Image().TopicByName(s.Topic)
	if t == nil {
		return v
	}
	from, to := s.Range(len(t.Partitions))
	for _, state := range t.Partitions[from:to] {
		if p, code := n.broker.ByID(t.ID, state.Index); code == kafka.ErrNone {
			v.Partitions = append(v.Partitions, n.partition(p, state))
		}
	}
	for _, w := range n.api.WeakClients() {
		if w.Topic == s.Topic {
			v.WeakClients = append(v.WeakClients, admin.WeakClient(w))
		}
	}
	return v
}
