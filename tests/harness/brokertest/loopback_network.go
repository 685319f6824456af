package brokertest

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/vnet"
)

// Refuse makes new connections from the broker with index `from` to the broker with index `to` fail, as a firewall
// would.
func (c *Loopback) Refuse(from, to int) { c.networks[from].refused.Store(&c.Addresses[to]) }

type network struct {
	vnet.Net
	refused atomic.Pointer[string]
}

// Dial implements vnet.Net.
func (n *network) Dial(address string, timeout time.Duration) (net.Conn, error) {
	if refused := n.refused.Load(); refused != nil && *refused == address {
		return nil, errors.New("the test refuses the connection")
	}
	return n.Net.Dial(address, timeout)
}
