package archives

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/restore"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
)

const (
	// latest is the value of --point that selects the newest restore point.
	latest = "latest"

	withoutCluster = `Without a cluster, name the store with --url, or with --config and the file of a broker. Keys come
from that file or from the brokers' variables, such as HOLDFAST_ARCHIVE_S3_SECRET_ACCESS_KEY.`
)

// pointSelector holds the flags that select a restore point.
type pointSelector struct {
	choice   archivecall.Choice
	time, id string
}

func (c *pointSelector) pointFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&c.choice.Point, "point", "", "the restore point, as 'archive list' names it, or "+latest)
	f.StringVar(&c.time, "time", "", "the newest point that was finished by then: 2026-01-31T12:00:00Z, a date, or -2h")
	f.StringVar(&c.choice.Archive, "archive", "", "the id of the archive, if the store has several")
	f.StringVar(&c.choice.Store, "from", "", "the store of archive.store.NAME.url, instead of archive.url")
	cmd.MarkFlagsMutuallyExclusive("point", "time")
}

// idFlag adds --id, which selects a topic by its id, to a command that takes a single topic.
func (c *pointSelector) idFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.id, "id", "", "the id of the topic, if its name has meant several")
}

// parseID parses a topic id, either in the format of Kafka's tools or in the format used in the object store.
func parseID(text string) (id archive.TopicID, _ error) {
	if uuid, err := kafka.ParseUUID(text); err == nil {
		id = archive.TopicID(uuid)
	} else if id.UnmarshalText([]byte(text)) != nil {
		id = archive.TopicID{}
	}
	if id == (archive.TopicID{}) {
		return id, failure.Usagef("--id %q: expected an id that `holdfast archive list --point POINT -O wide` shows", text)
	}
	return id, nil
}

// expandPatterns replaces each glob in `names` with the matching topics of the selected restore point. Plain names
// are not checked, because they may exist only in an earlier point.
func (c *pointSelector) expandPatterns(ctx context.Context, from restore.Source, names []string) ([]string, error) {
	if !slices.ContainsFunc(names, command.IsPattern) {
		return names, nil
	}
	point, err := restore.Show(ctx, from, c.choice, nil)
	if err != nil {
		return nil, err
	}
	names, err = command.Matching(names, point.Names(), "topic")
	if f, is := errors.AsType[*failure.Failure](err); is && f.Code == failure.Failed {
		f.Fix = fmt.Sprintf("A pattern chooses among the topics of one point, here %s. --time or --point chooses an earlier one.",
			point.Point.Point)
	}
	return names, err
}

// parseSelection validates the flags that select a restore point and fills in c.choice. An empty value, as from an
// unset variable in a script, is an error, so that it does not silently select the newest point.
func (c *pointSelector) parseSelection(cmd *cobra.Command, s command.Streams) (err error) {
	for _, name := range []string{"point", "time", "archive", "from", "id"} {
		if f := cmd.Flag(name); f != nil && f.Changed && f.Value.String() == "" {
			return failure.Usagef("--%s is empty; give it a value, or leave it out", name)
		}
	}
	if c.id != "" {
		if c.choice.TopicID, err = parseID(c.id); err != nil {
			return err
		}
	}
	if c.choice.Point == latest {
		c.choice.Point = ""
	}
	if _, ok := archive.ParsePointID(c.choice.Point); !ok && c.choice.Point != "" {
		return failure.Usagef("--point %q: expected a name that `holdfast archive list` shows; --time takes a time", c.choice.Point)
	}
	if c.time == "" {
		return nil
	}
	at, err := position.ParseTime(c.time, s.Clock.Now())
	if err = errors.Join(err, position.CheckUnit(c.time)); err != nil {
		return failure.Usagef("--time %s: %v", c.time, err)
	}
	// The time is at least 1, because 0 would select the newest restore point.
	c.choice.Time = kafka.Timestamp(max(at.UnixMilli(), 1))
	return nil
}

// readOnlyRun is one run of a command that only reads a restore point, and so can work without a cluster.
type readOnlyRun struct {
	run
	pointSelector
	url, file string
	set       []string
}

func (r *readOnlyRun) storeFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	r.pointFlags(cmd)
	f.StringVar(&r.url, "url", "", "read this store without a cluster: a directory, s3://BUCKET/PREFIX or azblob://CONTAINER/PREFIX")
	f.StringVar(&r.file, "config", "", "read the store that this file of a broker names, without a cluster")
	f.StringArrayVar(&r.set, "set", nil, "a setting of the store, such as archive.s3.endpoint=URL; may be repeated")
	_ = cmd.MarkFlagFilename("config", "properties")
}

// setSourceHandler adds the object store flags to cmd and makes f its handler. f reads directly from the store if
// the flags name one, and otherwise through the cluster.
func (r *readOnlyRun) setSourceHandler(cmd *cobra.Command, f func(context.Context, restore.Source) error) *cobra.Command {
	r.storeFlags(cmd)
	return r.setHandler(cmd, func(cmd *cobra.Command, _ []string) error {
		if err := r.parseSelection(cmd, r.Streams); err != nil {
			return err
		}
		if given := cmd.Flags().Changed; !given("url") && !given("config") && !given("set") {
			return r.withCluster(cmd, func(ctx context.Context, c restore.Cluster) error { return f(ctx, c) })
		}
		store, err := r.open()
		if err != nil {
			return err
		}
		return f(cmd.Context(), store)
	})
}

func (r *readOnlyRun) open() (restore.Store, error) {
	sources, err := r.sources()
	if err != nil {
		return restore.Store{}, err
	}
	where, found, err := config.LoadStore(sources, r.choice.Store)
	switch {
	case err != nil:
		return restore.Store{}, failure.Usagef("%w", err)
	case !found:
		return restore.Store{}, failure.Usagef("no store is named: add --url STORE, or --config with a file that has %s",
			config.StoreURLKey(r.choice.Store))
	}
	e := env.NewReal()
	e.Clock = r.Streams.Clock
	store, err := archivestore.OpenStore(where, e)
	if err != nil {
		return restore.Store{}, restore.Store{}.Explain(fmt.Errorf("open %s: %w", where, err))
	}
	return restore.Store{Reader: &archivestore.Reader{Store: store, Clock: e.Clock}}, nil
}

func (r *readOnlyRun) sources() (s config.Sources, err error) {
	s = config.Sources{Env: r.Streams.Env, ReadFile: command.ReadProvided}
	if r.file != "" {
		if s.File, err = command.ReadProperties(r.Streams, r.file); err != nil {
			return s, err
		}
	}
	for _, text := range r.set {
		key, value, isPair := strings.Cut(text, "=")
		set := config.Setting{Key: key, Value: value, Origin: "--set"}
		switch c := config.Classify(set); { // The errors below never print the text of --set, because it may contain a secret.
		case !isPair:
			return s, failure.Usagef("--set: expected KEY=VALUE, such as archive.s3.region=eu-west-1")
		case c.Fate == config.Unknown:
			return s, failure.Usagef("--set %s: %s", key, strings.Replace(c.Warning, ", ignored", "", 1))
		}
		if set.Value, err = command.SettingValue(key, value); err != nil {
			return s, err
		}
		s.Flags = append(s.Flags, set)
	}
	url := r.url
	if url != "" && !strings.Contains(url, ":") {
		url, err = filepath.Abs(url)
	}
	if url != "" {
		s.Flags = append(s.Flags, config.Setting{Key: config.StoreURLKey(r.choice.Store), Value: url, Origin: "--url"})
	}
	return s, err
}
