package serve

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/cli/connect"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/shell"
)

// devStoreSuffix turns the first broker's data directory into the store of dev --tiered.
const devStoreSuffix = "-store"

// devTieredSettings make records leave the disks within seconds instead of some twenty minutes. A shorter
// interval would need more restore points for the default history than a cluster can keep.
var devTieredSettings = []string{config.ArchiveIntervalKey + "=10000", config.ArchiveSettleKey + "=1000",
	"log.retention.check.interval.ms=2000", "log.segment.delete.delay.ms=1000"}

// devStore returns the directory for the store of dev --tiered, or "" if dev runs without such a store. A cluster that has
// run with the flag keeps its store without the flag, because the store may have the only copy of some records.
func (a *app) devStore(o serverOptions) (string, error) {
	b, _, err := a.brokerConfig(o)
	if err != nil {
		return "", nil //nolint:nilerr // The start reports the error, together with the warnings about the settings.
	}
	if own, _ := b.Archive.Store(""); own.URL != "" {
		if o.tiered {
			return "", failure.Usagef("--tiered makes a store of its own, but %s is set; omit the flag, and run "+
				"`holdfast archive init -b HOST:PORT`", config.ArchiveURLKey)
		}
		return "", nil
	}
	dir := b.DataDir
	if dir == "" {
		if dir, err = a.userDataDir(); err != nil {
			return "", err
		}
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return "", err
	}
	if _, err := os.Stat(dir + devStoreSuffix); o.tiered || err == nil {
		return dir + devStoreSuffix, nil
	}
	return "", nil
}

// useDevStore creates the store of dev --tiered if there is to be one, and adds the settings that --set does not name.
func (a *app) useDevStore(o *serverOptions) (store string, err error) {
	if store, err = a.devStore(*o); store == "" {
		return "", err
	}
	if err := os.MkdirAll(store, 0o700); err != nil {
		return "", fmt.Errorf("create the store for tiered topics: %w", err)
	}
	for _, setting := range append([]string{config.ArchiveURLKey + "=" + store}, devTieredSettings...) {
		key, _, _ := strings.Cut(setting, "=")
		if !slices.ContainsFunc(o.set, func(s string) bool { return strings.HasPrefix(s, key+"=") }) {
			o.set = append(o.set, setting)
		}
	}
	return store, nil
}

// beginArchive does what `archive init` does, unless the cluster has an archive. The store may also have the archive of
// an earlier cluster whose data directories were deleted.
func (d *devCluster) beginArchive(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, devReadyMax)
	defer cancel()
	c, asks := ops.DefaultClient(), connect.New(d.a.Program)
	c.Brokers, c.SecretFile = []string{d.brokers[0].Listener}, d.first.SecretFile
	adm, err := asks.ConnectAsOperator(ctx, c)
	if err != nil {
		return err
	}
	defer adm.Close()
	return d.await(ctx, func(ctx context.Context) error {
		status, err := ops.Archive(ctx, asks.Conn)
		if err == nil && status.Archive == "" {
			_, err = ops.CallArchive(ctx, asks.Conn, archivecall.Call{Kind: archivecall.Init, Beside: true})
		}
		return err
	})
}

// printTiered tells a person how to try tiered storage. `flag` makes a command find the cluster.
func (d *devCluster) printTiered(store, flag string) error {
	_, err := fmt.Fprintf(d.a.Streams.Out, `store     %[1]s

Next, in another terminal:

  %[3]s topic create events -p 1 -c remote.storage.enable=true -c local.retention.ms=5s%[2]s
  seq 1000 | %[3]s produce events%[2]s
  %[3]s topic describe events --watch%[2]s      # the records leave the disks within 30 s
  %[3]s consume events -o :end%[2]s

Ctrl-C stops all brokers.
`, store, flag, shell.Word(d.a.Called()))
	return err
}
