package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/produce"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// producing is one run of produce. One goroutine reads and sends; promises of
// the client count; the one that called run waits, reports and listens for
// signals.
type producing struct {
	app       *app
	client    ops.ClientConfig
	o         produceOptions
	keep      *ledger      // nil without --unacked-file
	txn       *transaction // nil without --transaction
	clock     clock.Clock
	cl        *kgo.Client
	source    *source
	template  kgo.Record
	ackFormat *kgo.RecordFormatter
	acksNone  bool
	waits     *waits
	links     *ops.Links
	// opened has the topics that openTopic has seen, each with its encoder, which is nil without --encode. After
	// connect, only the sending goroutine uses it.
	opened map[string]*recordEncoder
	// batchLimits maps an opened topic to the largest batch that it takes, as an int32 of bytes.
	batchLimits sync.Map
	// tombstones counts the records with a null value that were sent without an error.
	tombstones atomic.Int64
	// checked holds the topics that checkPartitioner has seen. Only the sending goroutine uses it.
	checked map[string]bool

	idle    chan struct{} // capacity 1: nothing is pending any more
	readEnd chan error    // capacity 1: how reading ended; io.EOF is the end
	// begunReading is closed when the source may be read: readAhead is done with it.
	begunReading chan struct{}

	mu       sync.Mutex // guards what follows
	stopping bool       // no further record is sent
	finished bool       // what became of the records is being told
	next     int64      // number of the next record
	low      int64      // every record below is answered
	pending  map[int64]time.Time
	counts   [3]int64 // by fate
	faults   []string // the first few refusals, for people
	doubt    string   // the first record that may be stored or not, and why
	moved    bool     // people know that records of -f jsonl change their partition
	outErr   error    // of writing acknowledged records
}

const (
	// lastWait is how long a signal leaves for what is pending. Whoever sends SIGTERM often
	// sends SIGKILL next, and this run has yet to say what became of its records.
	lastWait = 10 * time.Second
	// tick is how often the wait is looked at.
	tick = 250 * time.Millisecond
	// faultsShown bounds the refusals that are printed one by one.
	faultsShown = 10
)

// run connects, sends everything, waits, and says what became of it.
func (p *producing) run(parent context.Context) error {
	began := p.clock.Now()
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	connected := make(chan error, 1)
	go func() { connected <- p.connect(ctx) }()
	if !p.acksNone { // nobody owes an answer then
		go p.followLeaders(ctx)
	}
	go func() {
		defer close(p.begunReading)
		if p.keep != nil {
			p.source.readAhead()
		}
	}()
	end := p.supervise(connected, ctx, cancel)
	if p.txn != nil {
		return p.finishTransaction(parent, end, began)
	}
	cancel()
	return p.finish(end)
}

// ending is how the run came to its end.
type ending struct {
	read        error // nil: the input was read to its end and every line understood
	interrupted bool
	gaveUp      bool // without waiting for what was pending
	unread      bool // no connection was ever made: the input was not touched
}

// supervise waits for the end of reading and of everything that is pending. The
// first signal stops reading, and soon the waiting; the second one does so at once.
func (p *producing) supervise(connected chan error, ctx context.Context, cancel context.CancelFunc) (end ending) {
	say := progress{p: p, since: p.clock.Now(), told: p.clock.Now()}
	beat := p.clock.NewTimer(tick)
	defer beat.Stop()
	var giveUp <-chan time.Time
	if p.o.giveUpAfter > 0 {
		t := p.clock.NewTimer(p.o.giveUpAfter)
		defer t.Stop()
		giveUp = t.C()
	}
	begun, ended := false, false
	defer func() { end.unread = !begun }()
	for !ended || !p.nothingPending() {
		select {
		case err := <-connected:
			if err != nil {
				end.read, ended = err, true
				p.stop()
				continue
			}
			begun, connected = true, nil
			go p.send(ctx)
		case err := <-p.readEnd:
			ended = true
			if !errors.Is(err, io.EOF) {
				end.read = err
			}
		case <-p.idle:
		case <-p.txn.whenFailed():
			say.clear()
			return end
		case <-p.app.Streams.Interrupts():
			if end.interrupted || !begun || p.txn != nil {
				end.interrupted, end.gaveUp = true, true
				say.clear()
				return end
			}
			end.interrupted, ended = true, true
			p.stop()
			say.clear()
			t := p.clock.NewTimer(lastWait)
			defer t.Stop()
			giveUp = t.C()
			p.app.Talk("interrupted: waiting up to %v for %s; interrupt again to give up",
				lastWait, units.Plural(p.pendingCount(), "pending record"))
		case <-giveUp:
			end.gaveUp = true
			say.clear()
			return end
		case <-beat.C():
			say.beat(ctx, begun)
			beat.Reset(tick)
		}
	}
	say.clear()
	return end
}

// send reads and sends until the end of the input, a fault in it, or stop. It
// runs in its own goroutine, because reading cannot be interrupted.
func (p *producing) send(ctx context.Context) {
	<-p.begunReading
	p.source.fitTo(int(p.batchMax(p.o.input.Topic)))
	// A blank line is not JSON. With -Z it is a tombstone, unless the lines hold only keys.
	isTombstone := p.o.input.Tombstone && strings.Contains(p.o.input.Format, "%v")
	encoder := p.opened[p.o.input.Topic]
	p.source.skipsBlank = encoder != nil && encoder.value.Default != nil && p.source.lines == 1 && !isTombstone
	for {
		in, err := p.source.next()
		if err == nil {
			encoder, err = p.encoderFor(ctx, in)
		}
		if err == nil {
			p.dress(in.record)
			err = encoder.encode(ctx, in)
		}
		if err != nil {
			if !errors.Is(err, io.EOF) && p.keep != nil {
				err = p.keepRest(err)
			}
			if p.source.blanks > 0 {
				p.app.Talk("skipped %s", units.Plural(p.source.blanks, "blank line"))
			}
			p.readEnd <- err
			return
		}
		p.checkPartitioner(ctx, in.record)
		number, ok := p.begin()
		if !ok {
			p.readEnd <- io.EOF
			return
		}
		p.cl.Produce(ctx, in.record, func(r *kgo.Record, err error) { p.answered(number, in, r, err) })
	}
}

// keepRest saves what follows a fault in the input, so that nothing is lost.
func (p *producing) keepRest(fault error) error {
	p.app.Talk("%v; keeping the rest of the input in %s", fault, p.keep.path)
	if err := p.source.drain(); err != nil && !errors.Is(err, io.EOF) {
		return errors.Join(fault, fmt.Errorf("keep the rest of the input: %w", err))
	}
	return fault
}

// drainLimit bounds how long a run that never began goes on reading its input
// for the unacked file: a pipe may have no end.
const drainLimit = 5 * time.Second

// keepUnread saves the input of a run that never began: a pipe's bytes would be
// gone with this process.
func (p *producing) keepUnread() {
	done := make(chan error, 1)
	go func() {
		<-p.begunReading
		done <- p.source.drain()
	}()
	t := p.clock.NewTimer(drainLimit)
	defer t.Stop()
	select {
	case err := <-done:
		if err != nil && !errors.Is(err, io.EOF) {
			p.app.Talk("keep the input: %v", err)
		}
	case <-t.C():
		p.app.Talk("the input has not ended; %s contains what was read so far", p.keep.path)
	}
}

// dress gives a record what the flags say and the input does not.
func (p *producing) dress(r *kgo.Record) {
	if r.Key == nil {
		r.Key = p.template.Key
	}
	r.Headers = append(r.Headers, p.template.Headers...)
	if p.o.input.Partition >= 0 {
		r.Partition = p.o.input.Partition
	}
	if p.o.input.Tombstone && len(r.Value) == 0 {
		r.Value = nil
	} else if r.Value == nil && !p.o.input.asWritten() {
		r.Value = []byte{}
	}
}

// begin counts a record that is about to be sent, unless the run is stopping.
func (p *producing) begin() (int64, bool) {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopping {
		return 0, false
	}
	number := p.next
	p.next++
	p.pending[number] = now
	return number, true
}

// answered is the client's promise: it is called once for each record.
func (p *producing) answered(number int64, in input, r *kgo.Record, err error) {
	if err == nil && r.Value == nil {
		p.tombstones.Add(1)
	}
	f := produce.OutcomeOf(err)
	if f == produce.Acknowledged && p.acksNone {
		f = produce.UnknownOutcome
	}
	if f == produce.Acknowledged && p.keep != nil {
		p.keep.acknowledge(in.start, in.end)
	}
	p.mu.Lock()
	delete(p.pending, number)
	p.counts[f]++
	switch {
	case f == produce.Refused && len(p.faults) < faultsShown:
		p.faults = append(p.faults, in.where+": "+refusal(r, err, p.waits.reasonFor(r, err)))
	case f == produce.UnknownOutcome && err != nil && p.doubt == "":
		p.doubt = in.where + ": " + err.Error()
	case err == nil && in.from >= 0 && in.from != r.Partition && p.o.input.Partition < 0 && !p.moved && !p.finished:
		p.moved = true
		p.app.Talk("warning: records do not keep their partitions: %s went from %d to %d; --keep-partitions keeps them",
			in.where, in.from, r.Partition)
	}
	empty := len(p.pending) == 0
	p.mu.Unlock()
	if f == produce.Acknowledged && p.ackFormat != nil {
		// Promises run one after another, so that lines do not mix.
		if _, err := command.Verbatim(p.app.Streams.Out).Write(p.ackFormat.AppendRecord(nil, r)); err != nil {
			p.mu.Lock()
			p.outErr = display.CmpOr(p.outErr, err)
			p.mu.Unlock()
		}
	}
	if f != produce.Acknowledged {
		p.txn.markFailed()
	}
	if empty {
		clock.Signal(p.idle)
	}
}

// refusal says why a record was refused. `reason` is the broker's message about the record's batch, or "".
func refusal(r *kgo.Record, err error, reason string) string {
	if produce.LacksPartition(err) {
		return fmt.Sprintf("topic %s has no partition %d (%v); `holdfast topic alter` adds partitions",
			display.Clean(r.Topic), r.Partition, err)
	}
	text := err.Error()
	if code, ok := errors.AsType[*kerr.Error](err); ok && reason != "" {
		text = code.Message + ": the broker says of its batch: " + strings.TrimSuffix(display.Clean(reason), ".") + "."
	}
	switch {
	case errors.Is(err, kerr.PolicyViolation) && reason == "": // A transaction is refused before it sends a batch.
		return fmt.Sprintf("POLICY_VIOLATION: topic %s takes no writes here. `%s` says why.", display.Clean(r.Topic),
			shell.Holdfast("topic describe", display.Clean(r.Topic)))
	case errors.Is(err, kerr.PolicyViolation):
		return fmt.Sprintf("%s See `%s`.", text, shell.Holdfast("topic describe", display.Clean(r.Topic)))
	// A Produce response, also of an older broker or of Kafka, says only in its message why a record is invalid.
	case errors.Is(err, kerr.InvalidRecord) && strings.Contains(reason, "schema id"):
		return text + " Use --encode."
	case errors.Is(err, kerr.InvalidRecord) && strings.Contains(reason, "ompacted"):
		return text + " Use -k KEY, or %k in -f. An empty key counts as none."
	}
	if f, ok := errors.AsType[*failure.Failure](connect.Explain(nil, err)); ok && f.Fix != "" {
		return text + " " + f.Fix
	}
	return text
}

func (p *producing) stop() {
	p.mu.Lock()
	p.stopping = true
	p.mu.Unlock()
}

func (p *producing) nothingPending() bool { return p.pendingCount() == 0 }

func (p *producing) pendingCount() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.pending)
}

// snapshot returns the counts, and how long the oldest pending record waits.
func (p *producing) snapshot() (counts [3]int64, pending int, oldest time.Duration) {
	now := p.clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.low < p.next {
		if at, waits := p.pending[p.low]; waits {
			oldest = now.Sub(at)
			break
		}
		p.low++
	}
	return p.counts, len(p.pending), oldest
}

// finish says what became of every record and decides the status.
func (p *producing) finish(end ending) error {
	p.stop()
	counts, pending, _ := p.snapshot()
	counts[produce.UnknownOutcome] += int64(pending)
	if end.gaveUp {
		go p.cl.Close() // it waits for requests under way, and nobody waits for it
	} else {
		p.cl.Close()
	}
	complete := end.read == nil && !end.interrupted && !end.gaveUp && counts[produce.Refused] == 0 && counts[produce.UnknownOutcome] == 0
	p.mu.Lock()
	p.finished = true
	faults, doubt, outErr := p.faults, p.doubt, p.outErr
	p.mu.Unlock()
	for _, f := range faults {
		p.app.Talk("refused: %s", f)
	}
	if more := counts[produce.Refused] - int64(len(faults)); more > 0 {
		p.app.Talk("refused: %d more", more)
	}
	p.app.adviseOn(faults)
	var keepErr error
	if p.keep != nil && end.unread {
		p.keepUnread()
	}
	if p.keep != nil {
		keepErr = p.settle(complete, counts[produce.Refused] > 0 || end.read != nil && !end.unread)
	}
	code := command.ExitFailed
	var f *failure.Failure
	if errors.As(end.read, &f) {
		code = f.Code
	}
	if end.read != nil {
		command.Report(p.app.Streams, p.app.Needs.Explain(end.read))
	}
	if p.stuck(end, counts) {
		code = command.ExitBad
		p.app.Talk("%s starts with a record that was not accepted, for the reason above. Resume again once that is fixed: "+
			"in the cluster, if a topic or an ACL is missing, or else by correcting or removing the record in the file", p.keep.path)
	}
	p.sayWhy(end, counts, doubt)
	p.sayTombstones()
	p.app.Talk("acknowledged=%d failed=%d unknown=%d", counts[produce.Acknowledged], counts[produce.Refused],
		counts[produce.UnknownOutcome])
	switch {
	case keepErr != nil:
		return keepErr
	case outErr != nil && !command.IsBrokenPipe(outErr):
		return fmt.Errorf("write the acknowledged records: %w", outErr)
	case complete:
		return nil
	case end.read == nil && counts[produce.Refused] == 0 && counts[produce.UnknownOutcome] > 0:
		return command.Exit(command.ExitUnknown)
	}
	return command.Exit(code)
}

// sayTombstones reports how many tombstones were written. A filter can turn a line of -f jsonl into one by accident.
func (p *producing) sayTombstones() {
	switch n := p.tombstones.Load(); {
	case n > 0 && p.o.input.asWritten() && !p.o.input.Tombstone:
		p.app.Talk(`wrote %s, for lines with "value":null and no "value_base64"`, units.Plural(n, "tombstone"))
	case n > 0:
		p.app.Talk("wrote %s", units.Plural(n, "tombstone"))
	}
}

// sayWhy says why the run ended before everything was acknowledged.
func (p *producing) sayWhy(end ending, counts [3]int64, doubt string) {
	switch {
	case !end.gaveUp || p.o.giveUpAfter <= 0 || end.interrupted:
	case end.unread:
		p.app.Talk("gave up after %s (--give-up-after) and sent nothing: %s: %s", p.o.giveUpAfter, p.waits.where(), p.waits.why())
	default:
		p.app.Talk("gave up after %s (--give-up-after): %s acknowledged, %s refused, and %d got no answer in time "+
			"and may or may not be stored", p.o.giveUpAfter, units.PluralAs(counts[produce.Acknowledged], "record was", "records were"),
			units.PluralAs(counts[produce.Refused], "was", "were"), counts[produce.UnknownOutcome])
	}
	switch {
	case counts[produce.UnknownOutcome] == 0:
	case p.acksNone:
		p.app.Talk("with acks=0 nothing is acknowledged")
	case doubt != "":
		p.app.Talk("may or may not be stored: %s", doubt)
	case p.o.giveUpAfter <= 0 || end.interrupted:
		p.app.Talk("%s got no answer and may or may not be stored; %s: %s",
			units.Plural(counts[produce.UnknownOutcome], "record"), p.waits.where(), p.waits.why())
	}
	if end.interrupted && end.unread {
		p.app.Talk("interrupted, and nothing was sent: %s: %s", p.waits.where(), p.waits.why())
	}
}

// stuck reports whether a resumed run came to nothing but a record that is not taken
// until somebody acts: a script that resumes until it succeeds would do so for ever.
func (p *producing) stuck(end ending, counts [3]int64) bool {
	hopeless := counts[produce.Refused] > 0 || end.read != nil && !end.unread && p.source.keepFault == nil
	return p.keep != nil && p.keep.resumed && hopeless && !end.interrupted && !end.gaveUp && counts[produce.Acknowledged] == 0 &&
		counts[produce.UnknownOutcome] == 0
}

// settle leaves the unacked file as its reader expects it.
func (p *producing) settle(complete, isRefused bool) error {
	left, err := p.keep.settle(complete)
	if err != nil {
		return fmt.Errorf("keep the input that was not acknowledged: %w", err)
	}
	if left > 0 {
		condition := ""
		if isRefused {
			condition = "once the reason for the refusal is fixed, "
		}
		p.app.Talk("%d bytes of input were not acknowledged and are in %s; %s`%s` sends them", left, p.keep.path, condition,
			shell.Program(p.app.Called(), "produce").With("--resume", p.keep.path).With(p.app.ClusterFlags()...))
	}
	return nil
}

// progress talks to people while they wait.
type progress struct {
	p     *producing
	since time.Time   // the wait for a connection began
	told  time.Time   // when the wait was last explained
	shown bool        // a progress line stands on the terminal
	asked atomic.Bool // cluster health was asked why
}

// beat is called every tick.
func (g *progress) beat(ctx context.Context, begun bool) {
	counts, pending, oldest := g.p.snapshot()
	if !begun {
		oldest = g.p.clock.Since(g.since)
	}
	where := g.p.waits.where()
	if at := g.p.links.SilentLongest(leaderPatience); at != "" {
		where = g.p.links.Name(at)
	}
	g.p.waits.closely.Store(oldest > ops.WaitNoticeDelay/4)
	now := g.p.clock.Now()
	if oldest > ops.WaitNoticeDelay && now.Sub(g.told) >= g.pause(oldest) {
		g.told = now
		g.clear()
		what := units.Plural(pending, "record") + " not acknowledged"
		if !begun {
			what = "nothing sent yet"
		}
		if !g.asked.Swap(true) {
			go g.p.tellTroubles(ctx)
		}
		g.p.app.Talk("waiting for %s for %s: %s; %s", where, units.Duration(oldest.Round(time.Second)), g.p.waits.why(), what)
	}
	if g.p.app.Streams.ErrTTY && begun {
		g.shown = true
		fmt.Fprintf(command.Verbatim(g.p.app.Streams.Err), "\r\x1b[Kacknowledged %d, pending %d, failed %d",
			counts[produce.Acknowledged], pending, counts[produce.Refused])
	}
}

// tellTroubles says what is wrong with the brokers.
func (p *producing) tellTroubles(ctx context.Context) {
	list := p.app.Troubles(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range list {
		if !p.finished { // the counts are the last line
			p.app.Talk("  - %s", t)
		}
	}
}

// pause is the time between two explanations: it grows with the wait.
func (g *progress) pause(waited time.Duration) time.Duration {
	return min(max(ops.WaitNoticeDelay, waited/2), time.Minute)
}

func (g *progress) clear() {
	if g.shown {
		fmt.Fprint(command.Verbatim(g.p.app.Streams.Err), "\r\x1b[K")
		g.shown = false
	}
}

// adviseOn says which right is missing, if records were refused for that.
func (a *app) adviseOn(faults []string) {
	if advice := a.Needs.Advice(strings.Join(faults, "\n")); advice != "" {
		a.Talk("%s", advice)
	}
}
