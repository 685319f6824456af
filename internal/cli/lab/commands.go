package lab

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/failure"
	"holdfast/internal/trial/labserver"
)

const (
	defaultAddress = "127.0.0.1:9640"
	headerLimit    = 5 * time.Second
	idleLimit      = 2 * time.Minute
)

const labLong = `Run three brokers, a writer and a reader, and serve a page that draws them. Its buttons kill or
freeze a broker, cut a link in one direction or both, lose large packets, fill, slow down or hang a
disk, and cut the power. A counter shows how many records were acknowledged, are present and are
lost. Scenarios tell the classic accidents step by step.

The brokers are those of "holdfast server". They run inside this process, on disks, a network and
a clock that are simulated. So the lab needs no privileges, writes no file, and cannot reach any
other cluster. The page listens on this machine only.`

const labExample = `  holdfast lab
  holdfast lab run accident defaults    two scenarios, without a browser`

// app runs the commands of this package.
type app struct{ *command.App }

// Commands returns the commands that this package adds to the root command.
func Commands(with *command.App) []*cobra.Command {
	a := &app{App: with}
	c := &cobra.Command{Use: "lab", Short: "Try to lose a record: three brokers on a page, with buttons for faults",
		Long: labLong, Example: labExample, Args: command.NoSuchCommand}
	address := c.Flags().String("listen", defaultAddress, "HOST:PORT of the page, on this machine; port 0 is any that is free")
	c.RunE = command.Run(func(cmd *cobra.Command, _ []string) error { return a.serve(cmd.Context(), *address) })
	c.AddCommand(a.runCommand(), a.listCommand())
	return []*cobra.Command{c}
}

// loopback parses a listen address and requires it to be a loopback address. It does no DNS lookup.
func loopback(address string) (netip.AddrPort, error) {
	numeric := address
	if port, named := strings.CutPrefix(address, "localhost:"); named {
		numeric = "127.0.0.1:" + port
	}
	at, err := netip.ParseAddrPort(numeric)
	if err != nil || !at.Addr().IsLoopback() {
		return at, failure.Usagef("--listen %s: the lab has no login, so it listens only on a loopback address, such as %s; "+
			"from another machine, use an SSH tunnel", address, defaultAddress)
	}
	return at, nil
}

// serve runs the lab and serves its web page until a signal arrives.
func (a *app) serve(ctx context.Context, address string) error {
	at, err := loopback(address)
	if err != nil {
		return err
	}
	c := labserver.NewRunner(a.Streams.Clock, a.Version)
	handler, err := labserver.Routes(c)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", at.String())
	if err != nil {
		return failure.WithFix(err, "If another lab runs there, open that one. Otherwise choose another port with --listen 127.0.0.1:0")
	}
	a.Streams.Interrupts() // Install the signal handler, so that from here on a signal causes a clean shutdown.
	ctx, cancel := a.Interruptible(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	server := &http.Server{Handler: handler, ReadHeaderTimeout: headerLimit, IdleTimeout: idleLimit,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	running.Go(func() { c.Run(ctx) })
	running.Go(func() {
		<-ctx.Done()
		_ = server.Close() // The error is ignored, because Serve reports how the server ended.
	})
	_, _ = fmt.Fprintf(a.Streams.Out, "The lab is open at http://%s/\nCtrl-C ends it, and leaves nothing behind.\n", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
