package api

// AlterConfigs, key 33, versions 0 to 2: replaces all settings of a topic or a group,
// and sets those of a broker or the cluster.
//
// Behaviours: settings of a topic or a group that are not named are removed; each
// resource is decided by itself. IncrementalAlterConfigs (44) took its place in
// newer clients.
//
// Deviations from Apache Kafka:
//   - A resource that is named twice is INVALID_REQUEST both times. Kafka does not
//     answer within a minute.
//   - For a broker or the cluster, settings that are not named stay, because clients send
//     this request to set one default. If it changes no value but omits a setting, it is
//     INVALID_REQUEST.

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) alterConfigs(r *Request) (*Reply, Pending) {
	q := wire.NewAlterConfigsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	changes := configChanges{command: controller.AlterConfigs{Replace: true, ValidateOnly: q.ValidateOnly}}
	for i := range q.Resources {
		in := &q.Resources[i]
		change := controller.ResourceChange{}
		for _, c := range in.Configs {
			change.Changes = append(change.Changes, controller.ConfigChange{Key: c.Name, Op: controller.ConfigSet, Value: c.Value})
		}
		if in.ResourceType == wire.ConfigResourceTypeBrokerLogger {
			changes.results = append(changes.results, configOutcome{kafka.ErrInvalidRequest, "a log level needs IncrementalAlterConfigs"})
			continue
		}
		a.askFor(r, &changes, in.ResourceType, in.ResourceName, change)
	}
	answer := func() wire.Message {
		out := wire.NewAlterConfigsResponse()
		for i, x := range changes.results {
			w := wire.AlterConfigsResponseResource{ResourceType: q.Resources[i].ResourceType, ResourceName: q.Resources[i].ResourceName, ErrorCode: int16(x.code)}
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
