package sharegroup

import "holdfast/internal/coordinator/clienthistory"

func (m *member) client(id string) clienthistory.Client {
	return clienthistory.Client{Member: id, ClientID: m.ClientID, Host: m.Host}
}

// Client returns the current member of a group with an id.
func (t *Table) Client(name, id string) (c clienthistory.Client, ok bool) {
	if g := t.groups[name]; g != nil && g.members[id] != nil {
		return g.members[id].client(id), true
	}
	return c, false
}

// Clients returns the members of a group and the topics that they subscribe to, in no order and with repetitions.
func (t *Table) Clients(name string) (clients []clienthistory.Client, topics []string) {
	if g := t.groups[name]; g != nil {
		for id, m := range g.members {
			clients, topics = append(clients, m.client(id)), append(topics, m.topics...)
		}
	}
	return clients, topics
}
