package server

import (
	"holdfast/internal/platform/vnet"
	"holdfast/internal/serving/api"
)

// A reply that had to wait is normally written by the drainer. While it sleeps, whoever completes the request may borrow
// the queue and write the reply without waiting (decisions/0028). The drainer is called for whatever is left.

// begunReply is a reply that has left the queue, and of which so many bytes are written. It belongs to whoever drains or has
// borrowed the queue.
type begunReply struct {
	reply   *api.Reply
	written int
}

// answerHere implements api.Conn.Answer.
func (c *conn) answerHere(p api.Pending) {
	head, ok := c.borrowQueue(p)
	if !ok {
		c.poke()
		return
	}
	c.returnQueue(c.finishHead(&head) && c.tryWrite(head.reply))
}

// borrowQueue takes the queue from the sleeping drainer, if p is the only reply that is owed. An encrypted connection is
// never borrowed, because crypto/tls cannot continue a write that has stopped halfway.
func (c *conn) borrowQueue(p api.Pending) (head entry, ok bool) {
	c.queue.Lock()
	defer c.queue.Unlock()
	if len(c.queue.entries) != 1 || c.queue.entries[0].pending != p || c.stream != c.nc {
		return entry{}, false
	}
	return c.queue.entries[0], c.queue.writer.borrow()
}

// tryWrite reports whether it has written the whole reply without waiting. Otherwise the reply stays in c.begun.
func (c *conn) tryWrite(r *api.Reply) bool {
	c.begun = begunReply{reply: r}
	if !r.Plain() || r.Silent() || r.Dropped() || r.Last() {
		return false
	}
	c.latency.observe(c.s.ticks.Now())
	r.Seal()
	c.begun.written = vnet.TryWrite(c.nc, r.Bytes())
	return c.begun.written == len(r.Bytes()) && c.writeBegun()
}

// writeBegun writes the rest of c.begun, if there is one, and counts and releases it like any other reply. It reports whether
// the connection lives on.
func (c *conn) writeBegun() bool {
	if c.begun.reply == nil {
		return true
	}
	alive := c.write(c.begun.reply)
	c.begun = begunReply{}
	return alive
}

// returnQueue lets the drainer sleep on if it has nothing to do and has not woken up meanwhile, and otherwise calls it.
func (c *conn) returnQueue(isWritten bool) {
	c.queue.Lock()
	action := c.queue.writer.giveBack(isWritten && len(c.queue.entries) == 0)
	c.queue.Unlock()
	if action == callDrainer {
		c.more <- struct{}{}
	} else {
		c.freed()
	}
}
