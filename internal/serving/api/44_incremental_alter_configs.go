package api

// IncrementalAlterConfigs, key 44, versions 0 and 1 (KIP-339).
//
// Deviations from Apache Kafka:
//   - Settings that name files, classes, addresses or URLs are read-only.
//     num.partitions, default.replication.factor, auto.create.topics.enable and
//     delete.topic.enable can be changed.
//   - An unknown broker setting is INVALID_CONFIG, with the nearest name.
//   - An unknown operation is INVALID_REQUEST, not UNKNOWN_SERVER_ERROR.
//   - The only broker logger is root (log_level.go). Client metrics have no settings to change.
//   - A group has only the session timeout and the heartbeat interval of the consumer protocol.
//     Kafka's other settings of groups are INVALID_CONFIG, with the reason.

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) incrementalAlterConfigs(r *Request) (*Reply, Pending) {
	q := wire.NewIncrementalAlterConfigsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	changes := configChanges{command: controller.AlterConfigs{ValidateOnly: q.ValidateOnly}}
	for i := range q.Resources {
		in := &q.Resources[i]
		change, ok := incrementalChange(in)
		if !ok {
			changes.results = append(changes.results, configOutcome{kafka.ErrInvalidRequest, "unknown operation"})
			continue
		}
		if in.ResourceType == wire.ConfigResourceTypeBrokerLogger {
			changes.results = append(changes.results, a.alterLoggers(r, in.ResourceName, change.Changes, q.ValidateOnly))
			continue
		}
		change.RemoveNow = in.RemoveNow
		a.askFor(r, &changes, in.ResourceType, in.ResourceName, change)
	}
	answer := func() wire.Message {
		out := wire.NewIncrementalAlterConfigsResponse()
		for i, x := range changes.results {
			w := wire.IncrementalAlterConfigsResponseResource{ResourceType: q.Resources[i].ResourceType, ResourceName: q.Resources[i].ResourceName, ErrorCode: int16(x.code)}
			if x.code != kafka.ErrNone {
				w.ErrorMessage = &x.why
			}
			out.Resources = append(out.Resources, w)
		}
		return &out
	}
	if len(changes.asked) == 0 {
		return respond(r, answer()), nil
	}
	return nil, a.later(r, 0, func(ctx context.Context) wire.Message {
		a.change(ctx, r, &changes)
		return answer()
	})
}

// incrementalChange is false when an operation is unknown.
func incrementalChange(in *wire.IncrementalAlterConfigsRequestResource) (change controller.ResourceChange, ok bool) {
	for _, c := range in.Configs {
		if c.Op < wire.IncrementalAlterConfigOpSet || c.Op > wire.IncrementalAlterConfigOpSubtract {
			return change, false
		}
		change.Changes = append(change.Changes, controller.ConfigChange{Key: c.Name, Op: controller.ConfigOp(c.Op), Value: c.Value})
	}
	return change, true
}
