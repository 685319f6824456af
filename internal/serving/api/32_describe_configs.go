package api

// DescribeConfigs, key 32, versions 0 to 4.
//
//	1 sources and synonyms (KIP-226); 3 types and documentation (KIP-569)
//	4 flexible
//
// Behaviours: every setting is listed, with its default. Ours (acks.policy,
// durability) stand among Kafka's. The documentation of a setting that has no
// effect says so, and why.
//
// Deviations from Apache Kafka:
//   - If the response would not fit into the memory for responses, every resource gets INVALID_REQUEST.
//   - An operator asks any broker for the settings of the others.
//   - A topic that a restore or a link still fills has the read-only entry holdfast.copying.
//   - Holdfast's commands also get the defaults that Kafka omits, which `cluster config get` shows.
//   - tests/compat/settings/testdata/differences.txt lists the differences of single settings.
//   - The only broker logger is root (log_level.go). Client metrics have no settings.

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) describeConfigs(r *Request) (*Reply, Pending) {
	q := wire.NewDescribeConfigsRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if other := a.otherBroker(r.Conn, &q); other != kafka.NoBroker {
		version := r.Header.Version
		return nil, a.later(r, forwardWait, func(ctx context.Context) wire.Message { return a.describedElsewhere(ctx, other, version, &q) })
	}
	type resource struct {
		kind wire.ConfigResourceType
		name string
	}
	q.Resources = firsts(q.Resources, func(x *wire.DescribeConfigsRequestResource) resource { return resource{x.ResourceType, x.ResourceName} })
	return respond(r, a.describeWithin(r, &q)), nil
}

// otherBroker is whose settings an operator asks for here, NoBroker if that is nobody else. An
// operator can log in only to brokers of one machine.
func (a *API) otherBroker(c *Conn, q *wire.DescribeConfigsRequest) kafka.BrokerID {
	if c.Principal != kafka.Operator || a.o.Forward == nil || len(q.Resources) != 1 ||
		q.Resources[0].ResourceType != wire.ConfigResourceTypeBroker {
		return kafka.NoBroker
	}
	id, err := strconv.ParseInt(q.Resources[0].ResourceName, 10, 32)
	if b := a.o.Quorum.Image().Broker(kafka.BrokerID(id)); err != nil || b == nil || b.ID == a.o.Self {
		return kafka.NoBroker
	}
	return kafka.BrokerID(id)
}

// describedElsewhere asks another broker for its settings.
func (a *API) describedElsewhere(ctx context.Context, other kafka.BrokerID, version int16, q *wire.DescribeConfigsRequest) wire.Message {
	theirs := wire.NewDescribeConfigsResponse()
	err := a.o.Forward(ctx, other, version, q, &theirs)
	if err == nil {
		return &theirs
	}
	why, in := fmt.Sprintf("broker %d does not tell its settings: %v", other, err), q.Resources[0]
	out := wire.NewDescribeConfigsResponse()
	out.Resources = []wire.DescribeConfigsResponseResource{{ErrorCode: int16(kafka.ErrRequestTimedOut), ErrorMessage: &why,
		ResourceType: in.ResourceType, ResourceName: in.ResourceName}}
	return &out
}

func (a *API) describeResource(r *Request, q *wire.DescribeConfigsRequest,
	in *wire.DescribeConfigsRequestResource) wire.DescribeConfigsResponseResource {
	out := wire.DescribeConfigsResponseResource{ResourceType: in.ResourceType, ResourceName: in.ResourceName}
	refuse := func(code kafka.ErrorCode, why string) wire.DescribeConfigsResponseResource {
		out.ErrorCode, out.ErrorMessage = int16(code), &why
		return out
	}
	none := ""
	out.ErrorMessage = &none
	if code, why := a.configRefusal(r.Conn, wire.KeyDescribeConfigs, in.ResourceName, configField(in.ResourceType)); code != kafka.ErrNone {
		return refuse(code, why)
	}
	image := a.o.Quorum.Image()
	var list []config.Described
	switch in.ResourceType {
	case wire.ConfigResourceTypeTopic:
		if err := controller.ValidateTopicName(in.ResourceName); err != nil {
			return refuse(codeOf(err), err.Error())
		}
		t := image.Served().TopicByName(in.ResourceName)
		if t == nil {
			return refuse(kafka.ErrUnknownTopicOrPartition, "no such topic")
		}
		list = a.settings().DescribeTopic(image.TopicConfig(t.Name), leastFactor(t), in.ConfigNames...)
		if controller.HasTierRecord(image, t) { // The implied settings outlast remote.storage.enable=true.
			a.settings().MarkImplied(list)
		}
		if t.Mirror.IsCopying() {
			list = append(list, describedCopying(t.Mirror))
		}
		list = append(list, describedPause(image)...)
		list = append(list, a.describedRemoved(t)...)
	case wire.ConfigResourceTypeBroker:
		if in.ResourceName != "" {
			if code, why := a.thisBroker(in.ResourceName); code != kafka.ErrNone {
				return refuse(code, why)
			}
		}
		list = a.settings().DescribeBroker(len(image.Hosts()))
		if in.ResourceName == "" {
			list = clusterDefaults(list)
		}
	case wire.ConfigResourceTypeBrokerLogger:
		if code, why := a.thisBroker(in.ResourceName); code != kafka.ErrNone {
			return refuse(code, why)
		}
		out.Configs = a.describeLoggers(in.ConfigNames)
		return out
	case wire.ConfigResourceTypeClientMetrics, wire.ConfigResourceTypeGroupConfig:
		if in.ResourceName == "" {
			return refuse(kafka.ErrInvalidRequest, "the name is missing")
		}
		if in.ResourceType == wire.ConfigResourceTypeGroupConfig {
			list = a.settings().DescribeGroup(image.Config(meta.GroupResource(in.ResourceName)))
		}
	default:
		return refuse(kafka.ErrInvalidRequest, "resources of this type have no settings here")
	}
	for _, d := range list {
		// A tool that removes a throttle may wait until it is no longer described.
		isOmitted := d.Key.Unlisted && d.Source == config.SourceDefault && !isFromCommand(r)
		if !isOmitted && wanted(in.ConfigNames, d.Key.Name) {
			out.Configs = append(out.Configs, describedConfig(q, d))
		}
	}
	return out
}

// describedCopying has the source of a default, so that tools which copy a topic's own settings leave it out.
func describedCopying(m *meta.Mirror) config.Described {
	value := "mirror"
	if m.IsRestoring() {
		value = "restore"
	}
	key := config.Key{Name: mirrorcall.CopyingKey, Type: config.String, Doc: "What still copies records into the topic."}
	return config.Described{Key: key, Value: &value, Source: config.SourceDefault, ReadOnly: true}
}

// describedPause returns the entry that tells a mirror link of deletion.paused, or nothing if that is not set.
func describedPause(image *meta.Image) []config.Described {
	if !policy.Pauses(image.Config(meta.ClusterResource())) {
		return nil
	}
	key := config.Key{Name: mirrorcall.PausedKey, Type: config.Bool, Doc: "Whether the cluster has deletion.paused."}
	return []config.Described{{Key: key, Value: new("true"), Source: config.SourceDefault, ReadOnly: true}}
}

// leastFactor is the smallest replication factor that a min ISR is derived from in
// the topic: while replicas are being added, the larger one is not in force.
func leastFactor(t *meta.Topic) int {
	least := 0
	for _, p := range t.Partitions {
		if least == 0 || p.TargetReplicas < least {
			least = p.TargetReplicas
		}
	}
	return max(1, least)
}

// clusterDefaults keeps what was set for every broker, which is what the empty
// broker name stands for.
func clusterDefaults(in []config.Described) (out []config.Described) {
	for _, d := range in {
		for _, s := range d.Synonyms {
			if s.Source == config.SourceDynamicCluster {
				out = append(out, config.Described{Key: d.Key, Value: s.Value, Source: s.Source, Synonyms: []config.Competing{s}})
				break
			}
		}
	}
	return out
}

// isStatusEntry reports whether a described entry of a topic reports its state, and is not a setting.
func isStatusEntry(name string) bool {
	key, isRemoved := strings.CutPrefix(name, policy.RemovedPrefix)
	return isRemoved && policy.MayOutlastRemoval(key) || name == mirrorcall.CopyingKey || name == mirrorcall.PausedKey
}

// isFromCommand reports whether one of Holdfast's commands asks, directly or through another broker.
func isFromCommand(r *Request) bool {
	_, isForwarded := r.Conn.Peer()
	return isForwarded || hasOwnClientID(&r.Header)
}

func wanted(names []string, name string) bool {
	if len(names) == 0 {
		return true
	}
	for _, n := range names {
		if n == name {
			return true
		}
	}
	return false
}

func describedConfig(q *wire.DescribeConfigsRequest, d config.Described) wire.DescribeConfigsResponseResourceConfig {
	out := wire.NewDescribeConfigsResponseResourceConfig()
	out.Name, out.Value, out.ReadOnly, out.IsSensitive = d.Key.Name, d.Value, d.ReadOnly, d.Key.Sensitive
	out.Source, out.IsDefault = wire.ConfigSource(d.Source), d.Source == config.SourceDefault
	out.ConfigType = configTypeOf(d.Key.Type)
	if q.IncludeSynonyms {
		for _, s := range d.Synonyms {
			out.ConfigSynonyms = append(out.ConfigSynonyms, wire.DescribeConfigsResponseResourceConfigConfigSynonym{Name: s.Name, Value: s.Value, Source: wire.ConfigSource(s.Source)})
		}
	}
	if q.IncludeDocumentation {
		text := d.Key.Doc
		if d.Key.Ignored != "" {
			text += " This setting has no effect: " + d.Key.Ignored + "."
		}
		out.Documentation = &text
	}
	return out
}

// configTypeOf is the number of a type on the wire, which config's type carries.
func configTypeOf(t config.Type) wire.ConfigType { return wire.ConfigType(t) }
