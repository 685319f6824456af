package txn

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

type phase int

const (
	starting phase = iota
	adding         // AddPartitionsToTxn, in transaction version 1 only
	writing
	ending
	dead
)

// client is one instance of the transactional producer. It has one request in flight, and retries on a new
// connection.
type client struct {
	w          *model
	version    int8
	restores   bool // ends version 2 transactions with EndTxn v4 and then reinitializes, like a restored Flink job
	producer   Producer
	phase      phase
	next       int // index of the next partition to add or write
	work       *work
	commit     bool
	connection uint64
	asking     bool
	turn       int // numbers the attempts; responses to earlier attempts are ignored
	changes    int // model.changes at the first response to the client's EndTxn
}

func (w *model) addClient() {
	c := &client{w: w, version: int8(1 + w.r.IntN(2)), producer: noProducer}
	c.restores = c.version == 2 && w.r.IntN(4) == 0
	c.connect()
	w.clients = append(w.clients, c)
}

func (c *client) connect() {
	c.w.connections++
	c.connection = c.w.connections
}

// act sends the next request or retries the last one. It always retries if the model is idle (`quiet`), and
// sometimes retries prematurely.
func (c *client) act(quiet bool) {
	if c.asking && !quiet && c.w.r.IntN(10) > 0 {
		return
	}
	if c.asking {
		c.connect()
	}
	c.asking = true
	c.turn++
	switch c.phase {
	case starting:
		c.start()
	case adding:
		c.add()
	case writing:
		c.w.produce(c.w.partitions[c.next], c.producer, c.work, c.version, c.hear(c.written))
	case ending:
		c.end()
	case dead:
		if c == c.w.clients[len(c.w.clients)-1] {
			c.w.addClient()
		}
	}
}

// hear returns a function that sends a response code to the client over the model's network.
func (c *client) hear(f func(kafka.ErrorCode)) func(kafka.ErrorCode) {
	turn := c.turn
	return func(code kafka.ErrorCode) {
		c.w.send(func() {
			switch {
			case turn != c.turn || code == ErrOldConnection:
			case code == kafka.ErrConcurrentTransactions, code == kafka.ErrCoordinatorNotAvailable:
				c.asking = false
			default:
				c.asking = false
				f(code)
			}
		})
	}
}

func (c *client) start() {
	w, from, q := c.w, Client{Version: 5, Connection: c.connection}, initOf(theID, c.producer, modelTimeout)
	var got Producer
	answer := c.hear(func(code kafka.ErrorCode) {
		if c.phase = dead; code == ok {
			c.producer = got
			c.begin()
		}
	})
	w.send(func() {
		w.changes++
		w.serve(from, func(m *Machine, id effect.CallID, from Client) Effects {
			return m.InitProducerID(w.now, id, from, q)
		}, func(p Producer, code kafka.ErrorCode) {
			w.changes++
			got = p
			c.granted(p, code)
			answer(code)
		})
	})
}

func (c *client) granted(p Producer, code kafka.ErrorCode) {
	if code != ok {
		return
	}
	if other := c.w.granted[p]; other != nil && other != c {
		fail("two instances are %v", p)
	}
	if highest := c.w.highest[p.ID]; p.Epoch < highest && c.w.settings.TruncatedAt == 0 || p.Epoch > 32765 {
		fail("%v is given out after epoch %d", p, highest)
	}
	c.w.granted[p], c.w.highest[p.ID] = c, p.Epoch
}

func (c *client) begin() {
	c.work = &work{number: len(c.w.works)}
	c.w.works = append(c.w.works, c.work)
	c.next = 0
	c.enter()
}

// enter proceeds to the next partition, or to ending the transaction.
func (c *client) enter() {
	switch {
	case c.next == len(c.w.partitions), c.next > 0 && c.w.r.IntN(8) == 0:
		c.phase, c.commit = ending, c.next == len(c.w.partitions) && c.w.r.IntN(4) > 0
	case c.version == 1:
		c.phase = adding
	default:
		c.phase = writing
	}
}

func (c *client) add() {
	w, from, producer, s := c.w, Client{Version: 3, Connection: c.connection}, c.producer, c.w.partitions[c.next]
	answer := c.hear(func(code kafka.ErrorCode) {
		if c.phase = starting; code == ok {
			c.phase = writing
		}
	})
	w.send(func() {
		p := s.partition()
		w.changes++ // in version 1, a delayed AddPartitionsToTxn starts an unwanted transaction
		w.serve(from, func(m *Machine, id effect.CallID, from Client) Effects {
			return w.noteBegin(m.AddPartitions(w.now, id, from, AddRequest{theID, producer, []Partition{p}}))
		}, func(_ Producer, code kafka.ErrorCode) {
			w.changes++
			answer(code)
		})
	})
}

// written handles a Produce response. After an error the batch may still arrive, so the client must get a new
// epoch.
func (c *client) written(code kafka.ErrorCode) {
	switch {
	case code == ok:
		c.next++
		c.enter()
	case c.version == 2 && !c.restores:
		c.phase, c.commit = ending, false
	default:
		c.phase = starting
	}
}

func (c *client) end() {
	w, each, q := c.w, c.work, endOf(theID, c.producer, c.commit)
	from := Client{Version: 4, Connection: c.connection}
	if c.version == 2 && !c.restores {
		from.Version = 5
	}
	each.wanted = each.wanted || c.commit
	var got Producer
	answer := c.hear(func(code kafka.ErrorCode) { c.ended(got, code) })
	turn := c.turn
	w.send(func() {
		w.serve(from, func(m *Machine, id effect.CallID, from Client) Effects {
			return m.EndTxn(w.now, id, from, q)
		}, func(p Producer, code kafka.ErrorCode) {
			if turn == c.turn {
				c.checkAnswer(p, code)
			}
			each.promised = each.promised || code == ok && q.Commit
			got = p
			answer(code)
		})
	})
}

func (c *client) checkAnswer(p Producer, code kafka.ErrorCode) {
	c.granted(p, code)
	switch first := c.work.answer; {
	case first == nil && code == ok:
		c.work.answer, c.changes = &p, c.w.changes
	case first == nil, code == ErrOldConnection, c.changes != c.w.changes, c.w.m.Describe(theID).Value.State == Empty:
	case code != ok || p != *first:
		fail("a repeated EndTxn gets %v and %v after %v", code, p, *first)
	}
}

func (c *client) ended(next Producer, code kafka.ErrorCode) {
	switch {
	case code == kafka.ErrTransactionAbortable:
		c.commit = false
		return
	case code != ok:
		c.phase = starting
		return
	}
	if c.work.told = aborted; c.commit {
		c.work.told = committed
	}
	if c.restores {
		c.phase, c.producer = starting, noProducer
		return
	}
	if c.version == 2 {
		c.producer = next
	}
	c.begin()
}
