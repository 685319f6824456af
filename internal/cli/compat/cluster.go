package compat

import (
	"context"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/ops/display"
)

// cluster implements kafka-cluster. Only the subcommand cluster-id is supported, which health checks use.
func (t *tool) cluster(ctx context.Context, args []string) error {
	if len(args) == 0 || args[0] != "cluster-id" {
		return unsupportedError("kafka-cluster, except for cluster-id,", "cluster info", "cluster unregister")
	}
	line, err := t.parse(options.Spec{"bootstrap-server b": options.One, "command-config config c": options.One}, args[1:])
	if err != nil {
		return err
	}
	if err := line.Require("bootstrap-server"); err != nil {
		return err
	}
	s, err := t.admin(line)
	if err != nil {
		return err
	}
	defer s.close()
	m, err := s.awaitMetadata(ctx, noTopics)
	if err != nil {
		return withException(err)
	}
	return t.print("Cluster ID: %s\n", display.Deref(m.ClusterID))
}
