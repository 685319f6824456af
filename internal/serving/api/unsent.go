package api

import "sync/atomic"

// unsent charges a finished response to the memory limit for responses until the connection takes it for writing.
// That can take long, because hundreds of responses can queue behind a waiting fetch.
type unsent struct {
	conn *Conn
	// reserved is the request's reservation, which is not charged again.
	reserved int64
	// The bytes charged. It is 0 before the response is finished, and `settled` after the response was taken or
	// abandoned.
	bytes atomic.Int64
}

const settled = -1

// count charges the response's size to the memory limit. Responses to brokers are exempt, so that they never make
// clients wait for memory.
func (u *unsent) count(reply *Reply) {
	if u.conn.Owes == nil || isBroker(u.conn) {
		return
	}
	bytes := max(int64(cap(reply.Bytes()))-u.reserved, 0)
	u.add(bytes)
	if !u.bytes.CompareAndSwap(0, bytes) {
		u.add(-bytes)
	}
}

// settle releases the charged bytes. It may be called before count, and more than once.
func (u *unsent) settle() {
	if bytes := u.bytes.Swap(settled); bytes > 0 {
		u.add(-bytes)
	}
}

func (u *unsent) add(bytes int64) {
	u.conn.unsent.Add(bytes)
	u.conn.Owes(int(bytes))
}
