package connect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
)

const (
	// watchEvery is the pause between two looks of --watch.
	watchEvery = time.Second
	// watchAnswerMax bounds one look: a broker that is paused must not stop the watch.
	watchAnswerMax = 10 * time.Second
	// home puts the cursor of a terminal into its first corner and clears the rest.
	home = "\x1b[H\x1b[2J"
)

// Watch asks again and again until a signal, which is no failure. A terminal is
// drawn anew each time; elsewhere one answer follows the other. What fails once is
// told, and asked again.
func (a *App) Watch(cmd *cobra.Command, f func(ctx context.Context, adm *kadm.Client) error) error {
	ctx, cancel := a.Interruptible(cmd.Context())
	defer cancel()
	c, err := a.ClientConfig()
	if err != nil {
		return err
	}
	adm, err := a.connectFor(ctx, cmd, c)
	if err != nil {
		return err
	}
	defer adm.Close()
	out := a.Streams.Out
	defer func() { a.Streams.Out = out }()
	for ctx.Err() == nil {
		var page bytes.Buffer
		a.Streams.Out = &page
		one, stop := context.WithTimeout(ctx, watchAnswerMax)
		err := f(one, adm)
		stop()
		if ctx.Err() != nil {
			return nil
		}
		if a.Streams.OutTTY {
			fmt.Fprint(command.Verbatim(out), home)
		}
		if f, ok := errors.AsType[*failure.Failure](err); err != nil && !(ok && f.Silent) { // a verdict that is bad is no failure
			a.Talk("%s: %v; asking again", a.Streams.Clock.Now().Format("15:04:05"), Explain(c.Brokers, err))
			a.forgetDeadBrokers(ctx)
		}
		if _, err := out.Write(page.Bytes()); err != nil {
			return err
		}
		_ = clock.Wait(ctx, a.Streams.Clock, watchEvery, nil) // the loop looks at ctx
	}
	return nil
}

// forgetDeadBrokers refreshes the client's list of brokers. The client keeps asking a dead coordinator for as long
// as that broker is in the list.
func (a *App) forgetDeadBrokers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, ops.DoorAnswerMax)
	defer cancel()
	_, _ = ops.ListBrokers(ctx, a.Client) // After a failure, the next failed look tries again.
}
