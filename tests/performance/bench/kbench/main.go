// Command kbench measures brokers that speak the Kafka protocol. It is both the load
// generator and the limit brokers of tests/performance/bench.
//
//	kbench prod -addr HOST:PORT -create -size 1024 -linger 5ms   writes as fast as it can
//	kbench cons -addr HOST:PORT -total 1500000                   reads as fast as it can
//	kbench sync -addr HOST:PORT -clients 32                      one record per request, and the next after its answer
//	kbench lat -addr HOST:PORT -rate 10000                       so many records a second, whatever becomes of them
//	kbench broker -mode file|fsync|journal -dir DIR              a limit broker; it empties DIR first
//
// Each load prints one line of key=value pairs. With -pids it includes the processor time
// and the memory of those processes, and with -disks the writes to those block devices. The key
// foreign is how many processors everybody else used; measure again when it is above 0.25.
// Compare brokers only in runs that take turns.
// Behind the word each, prod has the MB of every second, and lat the p99 of every measured one.
//
// A limit broker stores and replicates records and does nothing else: it has no elections,
// groups or recovery. It shows what the machine allows.
//
// Files: options.go (flags and clients), meter.go (processor time, disk writes), series.go (a figure for each
// second), prod.go, cons.go, sync.go and lat.go (one load each), precompress.go, crowd.go (many connections), groups.go;
// broker.go (start of a limit broker), disk.go, journal.go and keep.go
// (its files), commit.go (what is committed), replicate.go (leader and follower), conn.go,
// answer.go and fetch.go (its clients).
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

var errUsage = errors.New("want one of prod, cons, sync, lat and broker; each explains itself with -h")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "kbench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) == 0 {
		return errUsage
	}
	loads := map[string]func(context.Context, options) (string, error){
		"prod": produce, "cons": consume, "sync": produceInTurn, "lat": openLoop,
	}
	load, known := loads[args[0]]
	switch {
	case args[0] == "broker":
		return serve(ctx, args[1:])
	case !known:
		return errUsage
	}
	o, err := parseOptions(args[0], args[1:])
	if err != nil {
		return err
	}
	if err := o.createTopic(ctx); err != nil {
		return err
	}
	line, err := load(ctx, o)
	if err != nil {
		return err
	}
	fmt.Println(line)
	return nil
}
