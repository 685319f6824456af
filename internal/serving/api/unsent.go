package api

import "sync/atomic"

// unsent counts a finished reply against the memory for replies until its connection takes it. That may
// be long: behind a parked fetch, hundreds of them can stand in line.
type unsent struct {
	conn  *Conn
	bytes atomic.Int64 // 0: not finished yet; settled: taken or given up
}

const settled = -1

// count does nothing for brokers: clients must not wait for what they are sent.
func (u *unsent) count(reply *Reply) {
	if u.conn.Owes == nil || isBroker(u.conn) {
		return
	}
	bytes := int64(cap(reply.Bytes()))
	u.add(bytes)
	if !u.bytes.CompareAndSwap(0, bytes) {
		u.add(-bytes)
	}
}

// settle may come before count, and more than once.
func (u *unsent) settle() {
	if bytes := u.bytes.Swap(settled); bytes > 0 {
		u.add(-bytes)
	}
}

func (u *unsent) add(bytes int64) {
	u.conn.unsent.Add(bytes)
	u.conn.Owes(int(bytes))
}
