package compat

import (
	"context"
	"errors"
	"strings"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/env"
)

var formatOptions = options.Spec{
	"config c": options.One, "cluster-id t": options.One, "add-scram S": options.Many, "ignore-formatted g": options.Flag,
	"release-version r": options.One, "feature f": options.Many, "standalone s": options.Flag,
	"no-initial-controllers N": options.Flag, "initial-controllers I": options.One,
}

// storage implements the subcommands random-uuid and format of kafka-storage.
func (t *tool) storage(_ context.Context, args []string) error {
	switch {
	case len(args) == 1 && args[0] == "random-uuid":
		return t.print("%s\n", randomUUID(env.SystemRand{}))
	case len(args) > 0 && args[0] == "format":
		return t.format(args[1:])
	}
	return unsupportedError("kafka-storage, except for random-uuid and format,", "log check", "cluster info")
}

// randomUUID returns a random version 4 UUID in Kafka's base64 form. It never starts with "-", so that it is not
// mistaken for an option.
func randomUUID(r env.Rand) string {
	for {
		var id [16]byte
		r.Read(id[:])
		id[6] = id[6]&0x0f | 0x40
		id[8] = id[8]&0x3f | 0x80
		if text := uuidText(id); !strings.HasPrefix(text, "-") {
			return text
		}
	}
}

// format emulates `kafka-storage format` but touches no file, because a Holdfast broker prepares its data directory
// at its first start.
func (t *tool) format(args []string) error {
	line, err := t.parse(formatOptions, args)
	if err != nil {
		return err
	}
	if line.Has("add-scram") {
		return failure.WithFix(errors.New("--add-scram is not supported: nothing is formatted, so the user would not exist"),
			"Add the user to the running broker with `holdfast user create NAME`.")
	}
	if err := line.Require("config", "cluster-id"); err != nil {
		return err
	}
	t.Talk("nothing to format: Holdfast prepares its data directory when it starts, and takes a cluster id only from its settings")
	return nil
}
