package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"holdfast/tests/harness/rig"
)

// Holdfast encrypts a connection between brokers unless the peer has a loopback address. The benchmark therefore
// gives its brokers another address, in a network namespace that nobody else can reach.
const (
	isolatedHost = "198.18.0.1"
	loopbackHost = "127.0.0.1"
	// isolatedVariable is set in the environment once the program runs in its namespace.
	isolatedVariable = "HOLDFAST_BENCH_ISOLATED"
)

// host returns the address on which the brokers listen.
func (o options) host() string {
	if o.loopback {
		return loopbackHost
	}
	return isolatedHost
}

// isolate restarts the program in a new network namespace. It returns nil in the restarted program.
func isolate() error {
	if os.Getenv(isolatedVariable) != "" {
		return nil
	}
	if err := download(); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // Only this thread enters the namespace, and exec ends the others.
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("create a network namespace: %w: run as root, or measure without encryption with -loopback -fs tmpdir", err)
	}
	for _, args := range []string{"link set lo up", "address add " + isolatedHost + "/32 dev lo"} {
		if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", args, err, out)
		}
	}
	// A new namespace inherits the machine's congestion control. BBR paces packets even on one machine, which then decides
	// the cost of a fetch. Every kernel offers Reno, which does not pace, like Linux's default CUBIC.
	if err := os.WriteFile("/proc/sys/net/ipv4/tcp_congestion_control", []byte("reno"), 0); err != nil {
		return fmt.Errorf("choose the congestion control of the benchmark's network namespace: %w", err)
	}
	return unix.Exec(self, os.Args, append(os.Environ(), isolatedVariable+"=1"))
}

// download fetches Apache Kafka and the Go modules of the programs that the benchmark builds.
func download() error {
	if _, err := rig.KafkaClasspath(); err != nil {
		fmt.Fprintln(os.Stderr, "bench: continuing without Kafka:", err)
	}
	for _, dir := range []string{"cmd/holdfast", "tests/performance/bench/kbench"} {
		if out, err := exec.Command("go", "list", "-C", filepath.Join(rig.Root(), dir), "-deps").CombinedOutput(); err != nil {
			return fmt.Errorf("download the modules of %s: %w\n%s", dir, err, out)
		}
	}
	return nil
}

// writeSecret creates the secret that brokers need on an address other than loopback, and returns its setting.
func writeSecret(dir string) (setting string, err error) {
	path, secret := filepath.Join(dir, "secret"), make([]byte, 32)
	_, _ = rand.Read(secret) // It never fails.
	return "broker.secret.file=" + path, errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(path, fmt.Appendf(nil, "%x\n", secret), 0o600))
}

// replicationSettings returns the broker settings that change the default for encrypting replication.
func (s *system) replicationSettings() []string {
	switch {
	case s.maker == apacheKafka && s.encrypts:
		return []string{"inter.broker.listener.name=SSL", "ssl.truststore.type=PEM", "ssl.truststore.location=" + rig.Authority(),
			"ssl.endpoint.identification.algorithm="}
	case s.maker == holdfast && !s.encrypts:
		return []string{"broker.network.trusted=true"}
	}
	return nil
}

// verifyEncryption writes a record, and looks for its value in the namespace's packets. The value must be readable
// on the producer's connection, and on the followers' connections only if the system does not encrypt.
func (f *field) verifyEncryption(ctx context.Context, s *system) error {
	if f.o.loopback || f.brokers == 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyMax)
	defer cancel()
	const topic = "encryption"
	remove, err := s.makeTopic(ctx, rig.Topic{Name: topic, Partitions: 1, Replicas: int16(f.brokers)})
	if err != nil {
		return err
	}
	defer remove()
	cl, err := kgo.NewClient(rig.Options(s.addr, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	write := func(value []byte) error {
		return cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr()
	}
	if err := write(nil); err != nil { // The first write may be retried on several connections.
		return err
	}
	value := []byte(rand.Text())
	got, err := connectionsWith(value, func() error { return write(value) })
	if err != nil {
		return err
	}
	if s.encrypts && got != 1 || !s.encrypts && got < f.brokers {
		return fmt.Errorf("a record was readable on %d connections, which contradicts encryption=%v: check the brokers' settings",
			got, s.encrypts)
	}
	fmt.Printf("%s: encryption=%v verified; a record was readable on %d connection(s)\n", s.name, s.encrypts, got)
	return nil
}

// connectionsWith counts the TCP connections that carry `text` while `send` runs.
func connectionsWith(text []byte, send func() error) (int, error) {
	ipv4 := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, int(ipv4))
	if err != nil {
		return 0, fmt.Errorf("capture packets: %w", err)
	}
	defer func() { _ = unix.Close(fd) }()
	if err := errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, 32<<20), send()); err != nil {
		return 0, err
	}
	ports, packet := map[string]bool{}, make([]byte, 1<<16)
	for {
		n, err := unix.Read(fd, packet)
		if errors.Is(err, unix.EAGAIN) {
			return len(ports), nil
		} else if err != nil {
			return 0, fmt.Errorf("capture packets: %w", err)
		}
		if bytes.Contains(packet[:n], text) {
			tcp := packet[4*(packet[0]&0xf):] // The TCP header begins with both ports.
			ports[string(tcp[:4])] = true
		}
	}
}
