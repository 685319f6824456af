package connect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/cli/command"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

// suggestionTimeout is how long an error waits for the topics from which to suggest one.
const suggestionTimeout = 2 * time.Second

// suggestTopic returns a question that names the topic most like an unknown one among `typed`, or "". Brokers list only
// the topics that the user may describe. It uses a client of its own, because the command may have closed its client.
func (a *App) suggestTopic(ctx context.Context, typed []string) string {
	c, err := a.ClientConfig()
	if err != nil {
		return ""
	}
	cl, _, err := c.NewClient(a.Streams.Clock)
	if err != nil {
		return ""
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, suggestionTimeout)
	defer cancel()
	visible, _ := kadm.NewClient(cl).ListTopicsWithInternal(ctx) // Without the list, there is no suggestion.
	i := slices.IndexFunc(typed, func(name string) bool { return !visible.Has(name) })
	if i < 0 {
		return ""
	}
	near, isNear := config.Nearest(typed[i], slices.Values(visible.Names()))
	if !isNear {
		return ""
	}
	return fmt.Sprintf("Did you mean %s?", display.Clean(near))
}

// RequireTopics fails if one of the names is a pattern, or if the brokers say that it is no topic.
func (a *App) RequireTopics(ctx context.Context, names []string) error {
	if err := command.RefusePatterns(names...); err != nil || len(names) == 0 {
		return err
	}
	topics, err := kadm.NewClient(a.Client).ListTopicsWithInternal(ctx, names...)
	for _, name := range names {
		if why := topics[name].Err; errors.Is(why, kerr.UnknownTopicOrPartition) || errors.Is(why, kerr.InvalidTopicException) {
			return fmt.Errorf("topic %s: %w", display.Clean(name), why)
		}
	}
	return err
}
