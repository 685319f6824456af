package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/connect"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/trial/ackfile"
	"holdfast/internal/trial/verifier"
)

// settleTime is long enough for a newly elected leader to receive a fetch from each live follower.
const settleTime = 5 * time.Second

func (a *app) verifierOptions(c ops.ClientConfig) verifier.Options {
	return verifier.Options{Client: c.Options(), Clock: a.Streams.Clock, Timeout: a.wait, Settle: settleTime}
}

// run writes records and then reads them back. Each Ctrl-C ends only the current step.
func (a *app) run(ctx context.Context) error {
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	acksOne, err := isAcksOne(cmp.Or(a.acks, c.Acks))
	if err != nil {
		return err
	}
	run := fmt.Sprintf("%s-%06x", a.Streams.Clock.Now().UTC().Format("20060102-150405"), rand.IntN(1<<24))
	load := verifier.Load{Run: run, Topic: cmp.Or(a.topic.Existing, a.topic.New, "holdfast-verify-"+run),
		AcksOne: acksOne, Idempotent: !acksOne && !a.noIdempotence, Rate: a.rate, Size: a.size}
	name := cmp.Or(a.file, "holdfast-verify-"+run+".acks")
	file, err := a.createFile(name) // Create the file before the topic, so that a full disk leaves no topic behind.
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // The error is ignored, because everything in the file has been fsynced.
	writing, done := a.Interruptible(ctx)
	defer done()
	w, err := a.start(writing, load, file)
	if err != nil {
		return errors.Join(err, file.Close(), os.Remove(name))
	}
	defer w.Close()
	a.write(writing, w)
	done()
	halt := a.stop(ctx, w)
	if halt != nil && w.Progress().Acknowledged == 0 {
		return explainRefusal(halt)
	}
	err = a.report(a.readBack(ctx, w))
	a.Talk("to check again: %s", shell.Program(a.Called(), "verify").With("--check", name).With(a.ClusterFlags()...))
	if a.topic.Existing == "" {
		a.Talk("to clean up:    %s", shell.Program(a.Called(), "topic delete", load.Topic).With("--now").With(a.ClusterFlags()...))
	}
	return err
}

func (a *app) createFile(name string) (*os.File, error) {
	file, err := ackfile.Create(name)
	if errors.Is(err, fs.ErrExist) {
		return nil, failure.WithFix(fmt.Errorf("%s exists already", name),
			"`%s` checks it again; a new run needs a new file.", shell.Holdfast("verify").With("--check", name).With(a.ClusterFlags()...))
	}
	return file, failure.WithFix(err, "--file names another place for the acknowledgements.")
}

func explainRefusal(err error) error {
	if errors.Is(err, kerr.MessageTooLarge) {
		return failure.WithFix(err, "Raise the topic's max.message.bytes, or lower --record-size. To keep its batches below that limit, "+
			"verify needs permission to describe the topic's settings.")
	}
	return failure.WithFix(err, "verify needs permission to write and read its topic. For a cluster without idempotent producers, add "+
		"--no-idempotence.")
}

// start finds or creates the topic, and starts producing to it.
func (a *app) start(ctx context.Context, load verifier.Load, file *os.File) (*verifier.Verifier, error) {
	adm, c, err := a.Admin(ctx)
	if err != nil {
		return nil, err
	}
	defer adm.Close()
	topic, err := a.prepare(ctx, adm, load.Topic)
	if err != nil {
		return nil, connect.Explain(c.Brokers, err)
	}
	load.Partitions = len(topic.Partitions)
	load.BatchBytes = a.batchLimit(ctx, load.Topic)
	w, err := verifier.Start(ctx, a.verifierOptions(c), load, file)
	if err != nil {
		return nil, connect.Explain(c.Brokers, err)
	}
	a.announce(topic, file.Name())
	return w, nil
}

func (a *app) announce(topic kadm.TopicDetail, file string) {
	until := "until Ctrl-C"
	if a.duration > 0 {
		until = "for " + a.duration.String()
	}
	a.Talk("writing %s a second to %s on %s, %s", units.Plural(a.rate, "record"), display.Clean(topic.Topic), a.Target, until)
	a.Talk("partitions: %d, replicas of each: %d; acknowledgements go to %s", len(topic.Partitions), topic.Partitions.NumReplicas(), file)
}

// write waits while records are being produced: until --duration has passed, the user presses Ctrl-C, or the run
// cannot continue.
func (a *app) write(ctx context.Context, w *verifier.Verifier) {
	defer a.showProgress(w, writingLine)()
	var over <-chan time.Time
	if a.duration > 0 {
		t := a.Streams.Clock.NewTimer(a.duration)
		defer t.Stop()
		over = t.C()
	}
	select {
	case <-over:
	case <-ctx.Done():
	case <-w.Halted():
	}
}

func (a *app) stop(ctx context.Context, w *verifier.Verifier) error {
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	defer a.showProgress(w, stoppingLine)()
	return w.Stop(ctx)
}

func (a *app) readBack(ctx context.Context, w *verifier.Verifier) verifier.Verdict {
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	a.Talk("reading everything back")
	defer a.showProgress(w, readingLine)()
	return w.Check(ctx)
}

// checkAgain implements --check: it compares the topic with the acknowledgement file of an earlier run.
func (a *app) checkAgain(ctx context.Context) error {
	w, err := a.loadAckFile(ctx)
	if err != nil {
		return err
	}
	defer w.Close()
	return a.report(a.readBack(ctx, w))
}

func (a *app) loadAckFile(ctx context.Context) (*verifier.Verifier, error) {
	ctx, cancel := a.Interruptible(ctx)
	defer cancel()
	file, err := os.Open(a.check)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	acks, err := ackfile.NewReader(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", a.check, err)
	}
	// Connect with the admin client first, because its errors explain why a connection or login fails.
	adm, c, err := a.Admin(ctx)
	if err != nil {
		return nil, err
	}
	adm.Close()
	a.Talk("checking the run of %s in %s on %s", acks.Header.Began.UTC().Format(timeLayout), display.Clean(acks.Header.Topic), a.Target)
	w, err := verifier.FromFile(ctx, a.verifierOptions(c), acks)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", a.check, err)
	}
	return w, nil
}
