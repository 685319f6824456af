//go:build rig

package production_test

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/harness/rig"
)

// producer drives a client in another process. The client reads lines of "NUMBER TOPIC PARTITION BASE64", and prints
// "NUMBER OFFSET" or "NUMBER ERROR" for each. At the end of its input, it waits for the remaining results and exits.
type producer struct {
	name   string
	cmd    *exec.Cmd
	ledger *rig.Ledger
	writer history.Writer

	acks       atomic.Int64
	isStopping atomic.Bool
	ended      chan error
}

func (p *producer) start(t *testing.T, ledger *rig.Ledger, seed uint64, topics []rig.Topic) {
	p.ledger, p.ended = ledger, make(chan error, 1)
	ledger.Do(func(c *history.Checker) { p.writer = c.AddWriter(true) })
	input, err := p.cmd.StdinPipe()
	must(t, err)
	output, err := p.cmd.StdoutPipe()
	must(t, err)
	var log bytes.Buffer
	p.cmd.Stderr = &log
	must(t, p.cmd.Start())
	go p.send(input, rand.New(rand.NewPCG(seed, uint64(p.writer))), topics)
	go func() {
		err := errors.Join(p.readResults(output), p.cmd.Wait())
		if err != nil {
			err = fmt.Errorf("%s: %w\n%s", p.name, err, log.Bytes()[max(0, log.Len()-4000):])
		}
		p.ended <- err
	}()
}

// send writes a small record every 10 ms, and 400 KB to one partition every second.
func (p *producer) send(input io.WriteCloser, rng *rand.Rand, topics []rig.Topic) {
	defer input.Close()
	for i := 1; !p.isStopping.Load(); i++ {
		topic := topics[rng.IntN(len(topics))]
		tp := kafka.TopicPartition{Topic: topic.Name, Partition: kafka.PartitionIndex(rng.Int32N(topic.Partitions))}
		count, value := 1, make([]byte, 100+rng.IntN(400))
		if i%100 == 0 {
			count, value = 4, make([]byte, 100_000)
		}
		for range count {
			var v history.Value
			p.ledger.Do(func(c *history.Checker) { v = c.Invoke(p.writer, tp) })
			v.Encode(value)
			text := base64.StdEncoding.EncodeToString(value)
			if _, err := fmt.Fprintln(input, v.Counter, tp.Topic, int32(tp.Partition), text); err != nil {
				return // The client has ended, which p.ended reports.
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// readResults enters acknowledgements into the ledger. It kills the client at the first failed write.
func (p *producer) readResults(output io.Reader) error {
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		v, offset := history.Value{Writer: p.writer}, int64(0)
		if _, err := fmt.Sscan(lines.Text(), &v.Counter, &offset); err != nil {
			return errors.Join(fmt.Errorf("a write has failed: %s", lines.Text()), p.cmd.Process.Kill())
		}
		p.ledger.Acknowledge(v, offset)
		p.acks.Add(1)
	}
	return lines.Err()
}

// awaitAcks waits for 200 further acknowledgements.
func (p *producer) awaitAcks(t *testing.T) {
	t.Helper()
	for goal, timeout := p.acks.Load()+200, time.After(waitTimeout); p.acks.Load() < goal; {
		select {
		case err := <-p.ended:
			t.Fatalf("%s has ended early: %v", p.name, err)
		case <-timeout:
			t.Fatalf("%s has %d acknowledgements after %v, want %d", p.name, p.acks.Load(), waitTimeout, goal)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (p *producer) stop(t *testing.T) {
	t.Helper()
	p.isStopping.Store(true)
	select {
	case err := <-p.ended:
		must(t, err)
	case <-time.After(waitTimeout):
		t.Fatalf("%s still waits for acknowledgements after %v", p.name, waitTimeout)
	}
}
