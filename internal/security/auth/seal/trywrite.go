package seal

import (
	"net"

	"holdfast/internal/platform/vnet"
)

// Unsent is what TryWrite has left over. The zero value is empty.
type Unsent struct {
	to    net.Conn // to is the connection below if the bytes are already encrypted.
	bytes []byte
}

// TryWrite is vnet.TryWrite for a connection that may be encrypted. Unless the result is empty, the caller must call its Write
// before it changes p or writes anything else to nc.
func TryWrite(nc net.Conn, p []byte) Unsent {
	if c, sealed := nc.(*Conn); sealed {
		if len(p) >= bufferMax {
			return Unsent{c, p}
		}
		out, err := c.records.seal(c.out[:0], p)
		if err != nil {
			return Unsent{c, p} // A session that has failed stays so, and Write returns the error.
		}
		c.out, nc, p = out, c.Conn, out
	}
	return Unsent{nc, p[vnet.TryWrite(nc, p):]}
}

// IsEmpty reports whether everything was written.
func (u Unsent) IsEmpty() bool { return len(u.bytes) == 0 }

// Write sends the rest, and waits for the connection if necessary.
func (u Unsent) Write() error {
	if u.IsEmpty() {
		return nil
	}
	_, err := u.to.Write(u.bytes)
	return err
}
