package cuts

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"

	"holdfast/internal/protocol/wire"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// Client is who a connection belongs to that is no broker's.
const Client = 0

// Proxy stands before every broker of a cluster, with a port for each. Brokers have the
// numbers from 1.
type Proxy struct {
	doors []*door

	mu      sync.Mutex
	held    map[[2]int]bool // from, to: nothing arrives
	changed chan struct{}   // closed and replaced when held changes
}

// door is the port that stands for one broker.
type door struct {
	p              *Proxy
	broker         int
	listen, target string

	mu       sync.Mutex
	listener net.Listener // nil: connections are refused
	open     map[net.Conn]bool
	running  sync.WaitGroup
}

// NewProxy listens for brokers at these addresses.
func NewProxy(targets []string) (*Proxy, error) {
	p := &Proxy{held: map[[2]int]bool{}, changed: make(chan struct{})}
	for i, target := range targets {
		port, err := rig.FindPort()
		if err != nil {
			return nil, err
		}
		d := &door{p: p, broker: i + 1, listen: fmt.Sprintf("127.0.0.1:%d", port), target: target, open: map[net.Conn]bool{}}
		if err := d.accept(); err != nil {
			return nil, errors.Join(err, p.Close())
		}
		p.doors = append(p.doors, d)
	}
	return p, nil
}

// Before has brokers that are not started yet advertise a new proxy, and know each other by it.
func Before(tb testing.TB, c *cluster.Cluster) *Proxy {
	tb.Helper()
	var behind []string
	for _, n := range c.Nodes {
		behind = append(behind, n.Place.Addr)
	}
	p, err := NewProxy(behind)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = p.Close() })
	var members []rig.Member
	for i, m := range c.Nodes[0].Place.Members {
		members = append(members, rig.Member{ID: m.ID, Addr: p.Addr(i + 1), Admin: m.Admin})
	}
	for i, n := range c.Nodes {
		n.Place.Members = members
		n.Place.Set = append(n.Place.Set, "advertised.listeners=PLAINTEXT://"+p.Addr(i+1))
	}
	return p
}

// Addr is where the proxy stands for a broker.
func (p *Proxy) Addr(broker int) string { return p.doors[broker-1].listen }

// Hold lets nothing arrive that one broker sends to another, or lets it go on: what was
// under way is not lost, as with TCP.
func (p *Proxy) Hold(from, to int, hold bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held[[2]int{from, to}] = hold
	close(p.changed)
	p.changed = make(chan struct{})
}

// pass waits until what one sends arrives at the other, or the connection ends.
func (p *Proxy) pass(from, to int, ended <-chan struct{}) {
	for {
		p.mu.Lock()
		held, changed := p.held[[2]int{from, to}], p.changed
		p.mu.Unlock()
		if !held {
			return
		}
		select {
		case <-changed:
		case <-ended:
			return
		}
	}
}

// Refuse resets every connection to a broker and refuses new ones.
func (p *Proxy) Refuse(broker int) {
	d := p.doors[broker-1]
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.listener != nil {
		_ = d.listener.Close()
		d.listener = nil
	}
	for c := range d.open {
		if tcp, ok := c.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0)
		}
		_ = c.Close()
	}
}

// Accept takes connections to a broker again.
func (p *Proxy) Accept(broker int) error { return p.doors[broker-1].accept() }

// Close ends everything and waits.
func (p *Proxy) Close() error {
	for _, d := range p.doors {
		p.Refuse(d.broker)
	}
	for _, d := range p.doors {
		d.running.Wait()
	}
	return nil
}

func (d *door) accept() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.listener != nil {
		return nil
	}
	l, err := net.Listen("tcp", d.listen)
	if err != nil {
		return fmt.Errorf("stand for broker %d: %w", d.broker, err)
	}
	d.listener = l
	d.running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			d.running.Go(func() { d.carry(l, c) })
		}
	})
	return nil
}

// keep notes a connection, so that it can be reset. False: nobody is let in any more.
func (d *door) keep(l net.Listener, c net.Conn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.listener != l {
		return false
	}
	d.open[c] = true
	return true
}

func (d *door) forget(c net.Conn) {
	_ = c.Close()
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.open, c)
}

// carry takes what comes on a connection to the broker, and back.
func (d *door) carry(l net.Listener, near net.Conn) {
	defer d.forget(near)
	if !d.keep(l, near) {
		return
	}
	first, who, err := readFirst(near)
	if err != nil {
		return
	}
	far, err := net.Dial("tcp", d.target)
	if err != nil {
		return
	}
	defer d.forget(far)
	if !d.keep(l, far) {
		return
	}
	ended := make(chan struct{})
	back := make(chan struct{})
	go func() {
		defer close(back)
		d.copy(near, far, d.broker, who, ended)
		_ = near.Close()
	}()
	d.p.pass(who, d.broker, ended)
	if _, err := far.Write(first); err == nil {
		d.copy(far, near, who, d.broker, ended)
	}
	close(ended)
	_ = far.Close()
	<-back
}

// copy carries one direction until an end of it closes.
func (d *door) copy(to io.Writer, from io.Reader, sender, receiver int, ended <-chan struct{}) {
	piece := make([]byte, 64<<10)
	for {
		n, err := from.Read(piece)
		if n > 0 {
			d.p.pass(sender, receiver, ended)
			if _, err := to.Write(piece[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// firstMax bounds the first request of a connection, in bytes.
const firstMax = 1 << 20

var errFirst = errors.New("the first request is too large")

// readFirst reads the first request of a connection, which says whose it is.
func readFirst(c io.Reader) (frame []byte, who int, err error) {
	frame = make([]byte, 4)
	if _, err := io.ReadFull(c, frame); err != nil {
		return nil, Client, err
	}
	size := binary.BigEndian.Uint32(frame)
	if size > firstMax {
		return nil, Client, errFirst
	}
	frame = append(frame, make([]byte, size)...)
	if _, err := io.ReadFull(c, frame[4:]); err != nil {
		return nil, Client, err
	}
	header, _, err := wire.ParseRequestHeader(frame[4:])
	if err != nil || header.ClientID == nil {
		return frame, Client, nil // it is the broker's to say what it thinks of that
	}
	if id, ok := strings.CutPrefix(*header.ClientID, "broker-"); ok {
		if n, err := strconv.Atoi(id); err == nil {
			who = n
		}
	}
	return frame, who, nil
}
