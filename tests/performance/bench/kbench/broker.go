package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
)

// How a limit broker makes records durable.
const (
	modeFile    = "file"    // not at all: they are in the page cache
	modeFsync   = "fsync"   // it syncs the segments of all appends of a round
	modeJournal = "journal" // it writes small rounds to one file with room reserved, and syncs the segments of large ones
)

// limitBroker leads every partition of its directory.
type limitBroker struct {
	disk      *disk
	port      int32
	commits   // guarded by disk.mu
	marks     []*mark
	followers []*follower
}

type brokerOptions struct {
	addr, dir, mode, followers string
	follows                    bool
	partitions                 int
	keep                       int64
}

// serve runs a limit broker until ctx ends.
func serve(ctx context.Context, args []string) error {
	var o brokerOptions
	f := flag.NewFlagSet("broker", flag.ExitOnError)
	f.StringVar(&o.addr, "addr", "127.0.0.1:9092", "HOST:PORT to listen on")
	f.StringVar(&o.dir, "dir", "kbench-data", "data directory; it is emptied first")
	f.StringVar(&o.mode, "mode", modeFile, "file, fsync or journal")
	f.IntVar(&o.partitions, "parts", 6, "partitions")
	f.Int64Var(&o.keep, "keep", 0, "bytes of each partition that are kept; 0: all")
	f.BoolVar(&o.follows, "follower", false, "store what a leader sends, and serve no clients")
	f.StringVar(&o.followers, "followers", "", "HOST:PORT of each follower, separated by commas; they must be running")
	_ = f.Parse(args) // it exits
	if o.mode != modeFile && o.mode != modeFsync && o.mode != modeJournal || f.NArg() > 0 || o.partitions < 1 {
		return errors.New("broker: want -mode file, fsync or journal, -parts above 0, and no further words")
	}
	d, err := newDisk(o)
	if err != nil {
		return err
	}
	if o.keep > 0 {
		go d.retain(ctx, o.keep)
	}
	l, err := net.Listen("tcp", o.addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	if o.follows {
		fmt.Println("ready", l.Addr())
		return followOne(l, d)
	}
	b, err := newLimitBroker(d, o.followers)
	if err != nil {
		return err
	}
	b.port = int32(l.Addr().(*net.TCPAddr).Port)
	fmt.Println("ready", l.Addr())
	for {
		c, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		go b.serve(c.(*net.TCPConn))
	}
}

func newLimitBroker(d *disk, followers string) (*limitBroker, error) {
	b := &limitBroker{disk: d, commits: commits{changed: sync.NewCond(&d.mu)}}
	for range d.files {
		b.marks = append(b.marks, &mark{})
	}
	for addr := range strings.SplitSeq(followers, ",") {
		if addr == "" {
			continue
		}
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, fmt.Errorf("connect to a follower: %w", err)
		}
		f := &follower{conn: c.(*net.TCPConn), queue: make(chan frame, 4096)}
		b.followers = append(b.followers, f)
		go f.send()
		go f.receive(func(seq int64) { b.advance(func() { f.acked = seq }) })
	}
	if d.mode != modeFile {
		go d.sync(func(seq int64) { b.advance(func() { b.synced = seq }) })
	}
	return b, nil
}

// stop ends the process: a limit broker that cannot go on would give wrong figures.
func stop(what string, err error) {
	fmt.Fprintf(os.Stderr, "kbench: %s: %v\n", what, err)
	os.Exit(1)
}
