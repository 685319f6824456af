package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/locks"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/units"
)

const (
	shellPath = "/bin/sh"
	// These are the shell's exit statuses for a program that is not executable, is not found, or was killed by
	// SIGPIPE.
	statusNotExecutable, statusNotFound, statusBrokenPipe = 126, 127, 128 + int(syscall.SIGPIPE)
	// keyInEnvMax is the longest key that is passed in JOB_KEY. A longer key could make the environment too large
	// to start any command.
	keyInEnvMax = 32 << 10
	// longRunReminder is the interval between warnings that a command of --exec is still running.
	longRunReminder = time.Minute
)

// executor runs the shell command of --exec, once for each record.
type executor struct {
	line    string
	limit   time.Duration // limit is --exec-timeout, the time limit for one record. 0 means no limit.
	streams command.Streams
	input   bytes.Buffer // input is the formatted record, which the command gets on stdin.
}

// firstWord matches the program name at the start of a shell command, if the name needs no shell expansion.
var firstWord = regexp.MustCompile(`^\s*([\w./+-]+)(\s*$|\s+[^\s(])`)

// check validates the command's syntax and that its program exists, so that a broken command uses up no record's
// delivery attempts.
func (x *executor) check(ctx context.Context) error {
	if err := locks.UnixOnly("--exec"); err != nil {
		return err
	}
	if said, err := x.shell(ctx, "-n", "-c", x.line).CombinedOutput(); err != nil {
		return failure.Usagef("--exec: %s cannot run it: %s", shellPath, display.Detailed(err, strings.TrimSpace(string(said))))
	}
	var err error
	switch word := firstWord.FindStringSubmatch(x.line); {
	case word == nil:
	case strings.Contains(word[1], "/"):
		_, err = exec.LookPath(word[1])
	case x.shell(ctx, "-c", `command -v -- "$0"`, word[1]).Run() != nil:
		err = fmt.Errorf("there is no command %s", word[1])
	}
	if err != nil {
		return failure.Usagef("--exec: %v", err)
	}
	return nil
}

func (x *executor) shell(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, shellPath, args...)
	cmd.Env = slices.DeleteFunc(slices.Clone(x.streams.Env), func(v string) bool { return strings.HasPrefix(v, "JOB_KEY=") })
	return cmd
}

func environmentOf(r *kgo.Record) []string {
	env := []string{"JOB_TOPIC=" + r.Topic, fmt.Sprint("JOB_PARTITION=", r.Partition), fmt.Sprint("JOB_OFFSET=", r.Offset),
		fmt.Sprint("JOB_TIMESTAMP=", r.Timestamp.UnixMilli()), fmt.Sprint("JOB_DELIVERY_COUNT=", r.DeliveryCount())}
	if r.Key != nil && len(r.Key) <= keyInEnvMax && !bytes.Contains(r.Key, []byte{0}) {
		env = append(env, "JOB_KEY="+string(r.Key))
	}
	return env
}

// start starts the command in its own process group, so that Ctrl-C at the terminal does not kill it and fail a
// good record.
func (x *executor) start(ctx context.Context, env []string) (*exec.Cmd, error) {
	cmd := x.shell(context.WithoutCancel(ctx), "-c", x.line)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = &x.input, command.Verbatim(x.streams.Out), command.Verbatim(x.streams.Err)
	cmd.SysProcAttr = ownProcessGroup()
	cmd.WaitDelay = finishMax // Limit the wait for background processes that keep the command's streams open.
	return cmd, cmd.Start()
}

// catchBrokenPipes handles SIGPIPE instead of ignoring it, because child commands would inherit an ignored signal.
// Writing to a closed pipe still returns an error.
func catchBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

func isPipe(out io.Writer) bool {
	f, isFile := command.Verbatim(out).(*os.File)
	if !isFile {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// execute runs the command for one record, then accepts the record on success and releases it otherwise. It returns
// an error only for failures that would affect the next record too.
func (w *shareConsumer) execute(ctx context.Context, r *kgo.Record) error {
	env := environmentOf(r)
	w.exec.input.Reset()
	err := w.print(context.WithoutCancel(ctx), r)
	if err = display.CmpOr(err, w.out.Flush()); err != nil {
		r.Ack(kgo.AckRelease)
		return err
	}
	cmd, err := w.exec.start(ctx, env)
	if err != nil {
		r.Ack(kgo.AckRelease)
		return fmt.Errorf("--exec: start the command: %w", err)
	}
	status, isStopped := w.awaitCommand(ctx, cmd, r)
	if status == 0 && !isStopped {
		r.Ack(kgo.AckAccept)
		return nil
	}
	r.Ack(kgo.AckRelease)
	w.app.Talk("%s is released after attempt %d, and comes again unless that was its last: %v",
		recordName(r), r.DeliveryCount(), cmd.ProcessState)
	const spared = "The worker has stopped, so that the other jobs keep their attempts."
	switch {
	case isStopped: // The command was stopped by a signal from awaitCommand, so its exit status means nothing.
	case status == statusNotExecutable, status == statusNotFound:
		return failure.WithFix(fmt.Errorf("--exec: status %d says that a program could not be started", status), spared)
	case status == statusBrokenPipe && isPipe(w.exec.streams.Out):
		return failure.WithFix(errors.New("--exec: the command has written to a closed pipe"), spared)
	}
	return nil
}

// awaitCommand renews the record's acquisition lock until the command exits. It stops the command at --exec-timeout
// or on the second Ctrl-C. isStopped is then true, and the status does not mean that the record was processed.
func (w *shareConsumer) awaitCommand(ctx context.Context, cmd *exec.Cmd, r *kgo.Record) (status int, isStopped bool) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // The error is ignored, because cmd.ProcessState has the exit status.
	}()
	// The error is ignored, because the process group may have just exited.
	signalAll := func(s syscall.Signal) { _ = signalGroup(cmd.Process.Pid, s) }
	now, every := w.app.Streams.Clock, w.renewalPause(r)
	renewal := now.NewTimer(every)
	defer renewal.Stop()
	reminder, ran := now.NewTimer(longRunReminder), time.Duration(0)
	defer reminder.Stop()
	interrupted := ctx.Done()
	var again <-chan os.Signal
	var timeUp, tooLate <-chan time.Time
	if w.exec.limit > 0 {
		limit := now.NewTimer(w.exec.limit)
		defer limit.Stop()
		timeUp = limit.C()
	}
	stop := func() {
		signalAll(syscall.SIGTERM)
		isStopped, interrupted, again, timeUp, tooLate = true, nil, nil, nil, now.NewTimer(finishMax).C()
	}
	for {
		select {
		case <-ended:
			if isStopped {
				signalAll(syscall.SIGKILL) // Kill any processes that the shell left behind.
			}
			return statusOf(cmd.ProcessState), isStopped
		case <-renewal.C():
			w.renew(context.WithoutCancel(ctx), []*kgo.Record{r})
			renewal.Reset(every)
		case <-interrupted:
			w.app.Talk("waiting for the command to finish its job; another Ctrl-C stops it")
			interrupted, again = nil, w.app.Streams.Interrupts()
		case <-again:
			stop()
		case <-timeUp:
			w.app.Talk("%s has reached --exec-timeout %v, so its command is stopped", recordName(r), w.exec.limit)
			stop()
		case <-reminder.C():
			ran += longRunReminder
			w.app.Talk("warning: %s has been running for %v, as process group %d; %s", recordName(r), units.Duration(ran), cmd.Process.Pid,
				w.exec.limitText())
			reminder.Reset(longRunReminder)
		case <-tooLate:
			signalAll(syscall.SIGKILL)
		}
	}
}

func recordName(r *kgo.Record) string {
	return fmt.Sprintf("job %s/%d at offset %d", r.Topic, r.Partition, r.Offset)
}

func (x *executor) limitText() string {
	if x.limit == 0 {
		return "without --exec-timeout it may run for ever"
	}
	return fmt.Sprintf("--exec-timeout stops it after %v", x.limit)
}

// statusOf returns a process's exit status as a shell reports it: 128 plus the signal number if a signal killed it.
func statusOf(s *os.ProcessState) int {
	if s == nil {
		return -1
	}
	if status, is := s.Sys().(syscall.WaitStatus); is && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return s.ExitCode()
}
