package server

import (
	"maps"
	"strings"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/api"
)

// clientIDMax is how many bytes of a client id are kept for the list of connections.
const clientIDMax = 128

// identity says who uses a connection. The connection's reader publishes it for other goroutines.
type identity struct {
	clientID string
	user     kafka.Principal // user is empty until a client on a SASL listener has authenticated.
}

// noteIdentity publishes the client id of the request and the connection's user, if either has changed. Only the
// connection's reader may call it.
func (c *conn) noteIdentity(r *api.Request) {
	var now identity
	if id := r.Header.ClientID; id != nil {
		now.clientID = (*id)[:min(len(*id), clientIDMax)]
	}
	if !c.api.NeedsLogin() {
		now.user = c.api.Principal
	}
	if known := c.identity.Load(); known == nil || *known != now {
		c.identity.Store(&identity{strings.Clone(now.clientID), now.user}) // The client id points into the request's frame.
	}
}

// Connection describes one open connection.
type Connection struct {
	ClientID string // ClientID is that of the latest request. It is empty before the first request.
	User     kafka.Principal
	Address  string // Address is the client's IP address.
	// BytesIn and BytesOut count the bytes of the requests and the responses since the connection was opened.
	BytesIn, BytesOut int64
	Idle              time.Duration // Idle is the time since the latest request.
}

// Connections describes the open connections of all listeners, including those of other brokers.
func (s *Server) Connections() []Connection {
	all := s.connections()
	now, list := s.ticks.Now(), make([]Connection, len(all))
	for i, c := range all {
		list[i] = Connection{Address: c.ip, BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(),
			Idle: time.Duration(now - c.lastFrame.Load())}
		if who := c.identity.Load(); who != nil {
			list[i].ClientID, list[i].User = who.clientID, who.user
		}
	}
	return list
}

// CountConnections returns the number of open connections, in all and by address.
func (s *Server) CountConnections() (open int, byAddress map[string]int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.conns), maps.Clone(s.mu.perIP)
}

// UsersWithIncompleteGroups returns the user of each open connection whose token has no complete list of groups.
func (s *Server) UsersWithIncompleteGroups() (users []access.TokenUser) {
	for _, c := range s.connections() {
		if who, groups := c.identity.Load(), c.api.UserGroups(); who != nil && who.user != "" && groups.IsIncomplete() {
			users = append(users, access.NewTokenUser(who.user, c.api.DisplayName(), c.api.Host(), groups))
		}
	}
	return users
}
