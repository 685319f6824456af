package netns

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// queuedPackets is how many packets can be under way in each direction of a link.
const queuedPackets = 16384

// Link connects two namespaces and delays each packet, so TCP's windows apply as they do over a real distance. It is
// a relay between two tun devices, because some kernels lack netem.
type Link struct {
	roundTrip atomic.Int64

	mu      sync.Mutex
	observe func(packet []byte)
	isCut   map[Namespace]bool // The key is the sender.
}

// Connect creates a link without delay, whose device has the given name in both namespaces. The caller adds routes.
func Connect(tb testing.TB, device string, a, b Namespace) *Link {
	tb.Helper()
	l, endA, endB := &Link{isCut: map[Namespace]bool{}}, openTun(tb, device, a), openTun(tb, device, b)
	go l.relay(a, endA, endB)
	go l.relay(b, endB, endA)
	return l
}

// SetRoundTrip delays later packets by half of d in each direction. Go's timers add up to 1 ms to each half.
func (l *Link) SetRoundTrip(d time.Duration) { l.roundTrip.Store(int64(d)) }

// Observe passes each packet that enters the link to f, one at a time, until the next call. f may be nil.
func (l *Link) Observe(f func(packet []byte)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observe = f
}

// Cut silently drops the packets that one end sends, until Repair is called.
func (l *Link) Cut(sender Namespace) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCut[sender] = true
}

// Repair lets packets pass in both directions.
func (l *Link) Repair() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.isCut)
}

// openTun creates a tun device with segmentation offload. The relay then handles up to 64 KiB with one system call,
// while TCP still counts segments of the usual size.
func openTun(tb testing.TB, device string, in Namespace) *os.File {
	tb.Helper()
	own := Own(tb)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(tb, err)
	request, err := unix.NewIfreq("")
	must(tb, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	must(tb, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	must(tb, unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4))
	tun := os.NewFile(uintptr(fd), device)
	tb.Cleanup(func() { must(tb, tun.Close()) })
	own.Run(tb, fmt.Sprintf("ip link set %s netns %d", request.Name(), in))
	in.Run(tb, fmt.Sprintf("ip link set %s name %s txqueuelen %d up", request.Name(), device, queuedPackets))
	return tun
}

// buffer holds the largest packet, with the header of segmentation offload.
type buffer [65 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// relay forwards each packet after the delay, until the device `from` is closed.
func (l *Link) relay(sender Namespace, from, to *os.File) {
	type packet struct {
		bytes *buffer
		size  int
		due   time.Time
	}
	underWay := make(chan packet, queuedPackets)
	defer close(underWay)
	go func() {
		for p := range underWay {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.bytes[:p.size]) // A failed write is just a lost packet.
			buffers.Put(p.bytes)
		}
	}()
	for {
		bytes := buffers.Get().(*buffer)
		size, err := from.Read(bytes[:])
		if err != nil {
			return
		}
		l.mu.Lock()
		if l.observe != nil {
			l.observe(bytes[:size])
		}
		isCut := l.isCut[sender]
		l.mu.Unlock()
		if isCut {
			buffers.Put(bytes)
			continue
		}
		underWay <- packet{bytes, size, time.Now().Add(time.Duration(l.roundTrip.Load() / 2))}
	}
}
