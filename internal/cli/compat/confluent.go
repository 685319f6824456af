package compat

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
)

// cub emulates Confluent's helper that waits for services. The original is written in Python, so a usage error
// exits with status 2.
func (t *tool) cub(ctx context.Context, args []string) error {
	switch {
	case len(args) > 0 && args[0] == "kafka-ready":
		return t.kafkaReady(ctx, args[1:])
	case len(args) == 3 && args[0] == "zk-ready":
		return t.awaitPort(ctx, args[1], args[2])
	}
	return usage("cub kafka-ready -b HOST:PORT [-c FILE] BROKERS SECONDS, or cub zk-ready HOST:PORT SECONDS")
}

// dub emulates Confluent's helper for start scripts. Only `dub wait` is supported.
func (t *tool) dub(ctx context.Context, args []string) error {
	if len(args) == 4 && args[0] == "wait" {
		return t.awaitPort(ctx, net.JoinHostPort(args[1], args[2]), args[3])
	}
	return usage("dub wait HOST PORT SECONDS; the broker needs no template, because it reads its KAFKA_ variables itself")
}

func usage(forms string) error { return failure.Usagef("in Holdfast's image, the usage is %s", forms) }

var readyOptions = options.Spec{
	"bootstrap-server bootstrap_broker_list b": options.One, "command-config config c": options.One,
	"zookeeper_connect z": options.One,
}

func (t *tool) kafkaReady(ctx context.Context, args []string) error {
	line, err := readyOptions.Parse(args)
	switch {
	case err != nil:
		return failure.Usagef("%w", err)
	case line.Has("zookeeper_connect"):
		return failure.Usagef("-z: no ZooKeeper knows Holdfast's brokers; name one with -b HOST:PORT")
	case len(line.Words) != 2 || len(line.Among("bootstrap-server", "command-config")) == 0:
		return usage("cub kafka-ready -b HOST:PORT [-c FILE] BROKERS SECONDS")
	}
	expected, err := strconv.ParseUint(line.Words[0], 10, 31)
	if err != nil {
		return failure.Usagef("%q is no number of brokers", line.Words[0])
	}
	timeout, err := parseSeconds(line.Words[1])
	if err != nil {
		return err
	}
	s, err := t.admin(line)
	if err != nil {
		return err
	}
	defer s.close()
	s.timeout = timeout
	return s.retry(ctx, func(ctx context.Context) error {
		m, err := metadata(ctx, s.client, noTopics)
		if err == nil && len(m.Brokers) < int(expected) {
			return fmt.Errorf("expected %d brokers but found only %d", expected, len(m.Brokers))
		}
		return err
	})
}

// parseSeconds parses a timeout in seconds. It turns 0 into 1 s, to leave time for one attempt.
func parseSeconds(text string) (time.Duration, error) {
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, failure.Usagef("%q is no number of seconds", text)
	}
	return time.Duration(max(n, 1)) * time.Second, nil
}

// awaitPort waits until one of the listed addresses accepts a TCP connection. No more can be checked for ZooKeeper,
// because the image's stand-in for it only keeps a port open.
func (t *tool) awaitPort(ctx context.Context, list, seconds string) error {
	list, _, _ = strings.Cut(list, "/") // Drop ZooKeeper's chroot path.
	addresses, err := parseAddresses(list)
	if err != nil {
		return failure.Usagef("%w", err)
	}
	timeout, err := parseSeconds(seconds)
	if err != nil {
		return err
	}
	s := &session{tool: t, config: ops.ClientConfig{Brokers: addresses}, timeout: timeout}
	return s.retry(ctx, func(ctx context.Context) (failed error) {
		for _, address := range addresses {
			conn, err := ops.Secured{}.Dial(ctx, "tcp", address)
			if err == nil {
				return conn.Close()
			}
			failed = errors.Join(failed, err)
		}
		return failed
	})
}
