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
)

const (
	shellPath = "/bin/sh"
	// The statuses with which a shell says that it could not start a program, and that one has written to a closed pipe.
	statusNotExecutable, statusNotFound, statusBrokenPipe = 126, 127, 128 + int(syscall.SIGPIPE)
	// keyInEnvMax keeps a job's key from making the environment too large for any command.
	keyInEnvMax = 32 << 10
	// longJob is how often the worker says that a command is still running.
	longJob = time.Minute
)

// executor is --exec.
type executor struct {
	line    string
	limit   time.Duration // for one job; 0: none
	streams command.Streams
	input   bytes.Buffer // the job, as the printer has formatted it
}

// firstWord finds the program that a line begins with, if that takes no expansion.
var firstWord = regexp.MustCompile(`^\s*([\w./+-]+)(\s*$|\s+[^\s(])`)

// check finds a command that cannot start before it has used up an attempt of any job.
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

// start gives the command a process group of its own, so that a terminal's Ctrl-C does not make a good job fail.
func (x *executor) start(ctx context.Context, env []string) (*exec.Cmd, error) {
	cmd := x.shell(context.WithoutCancel(ctx), "-c", x.line)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = &x.input, command.Verbatim(x.streams.Out), command.Verbatim(x.streams.Err)
	cmd.SysProcAttr = ownProcessGroup()
	cmd.WaitDelay = finishMax // for what it has left in the background with its streams
	return cmd, cmd.Start()
}

// catchBrokenPipes ends the ignoring of SIGPIPE, which commands would inherit. A closed pipe stays an error of the write.
func catchBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

func isPipe(out io.Writer) bool {
	f, isFile := command.Verbatim(out).(*os.File)
	if !isFile {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeNamedPipe != 0
}

// execute runs the command for one job, and answers for it. An error says that the next job would fare no better.
func (w *worker) execute(ctx context.Context, r *kgo.Record) error {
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
	status, isStopped := w.await(ctx, cmd, r)
	if status == 0 && !isStopped {
		r.Ack(kgo.AckAccept)
		return nil
	}
	r.Ack(kgo.AckRelease)
	w.app.Talk("%s is released after attempt %d, and comes again unless that was its last: %v",
		jobName(r), r.DeliveryCount(), cmd.ProcessState)
	const spared = "The worker has stopped, so that the other jobs keep their attempts."
	switch {
	case isStopped: // its status is an answer to the signal
	case status == statusNotExecutable, status == statusNotFound:
		return failure.WithFix(fmt.Errorf("--exec: status %d says that a program could not be started", status), spared)
	case status == statusBrokenPipe && isPipe(w.exec.streams.Out):
		return failure.WithFix(errors.New("--exec: the command has written to a closed pipe"), spared)
	}
	return nil
}

// await renews the job's lock until the command has ended. It stops the command at its time limit, and at the second Ctrl-C:
// its status then does not say that the job is done.
func (w *worker) await(ctx context.Context, cmd *exec.Cmd, r *kgo.Record) (status int, isStopped bool) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // ProcessState has all that counts
	}()
	signalAll := func(s syscall.Signal) { _ = signalGroup(cmd.Process.Pid, s) } // it may have ended just now
	now, every := w.app.Streams.Clock, w.renewalPause(r)
	renewal := now.NewTimer(every)
	defer renewal.Stop()
	reminder, ran := now.NewTimer(longJob), time.Duration(0)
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
				signalAll(syscall.SIGKILL) // what the shell has left behind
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
			w.app.Talk("%s has reached --exec-timeout %v, so its command is stopped", jobName(r), w.exec.limit)
			stop()
		case <-reminder.C():
			ran += longJob
			w.app.Talk("warning: %s has been running for %v, as process group %d; %s", jobName(r), ran, cmd.Process.Pid, w.exec.limitText())
			reminder.Reset(longJob)
		case <-tooLate:
			signalAll(syscall.SIGKILL)
		}
	}
}

func jobName(r *kgo.Record) string {
	return fmt.Sprintf("job %s/%d at offset %d", r.Topic, r.Partition, r.Offset)
}

func (x *executor) limitText() string {
	if x.limit == 0 {
		return "without --exec-timeout it may run for ever"
	}
	return fmt.Sprintf("--exec-timeout stops it after %v", x.limit)
}

// statusOf is what a shell would say.
func statusOf(s *os.ProcessState) int {
	if s == nil {
		return -1
	}
	if status, is := s.Sys().(syscall.WaitStatus); is && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return s.ExitCode()
}
