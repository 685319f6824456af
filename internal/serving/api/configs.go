package api

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/sharepartitionsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// configChanges is a request to change settings on its way: what the controller
// is asked, and an outcome for each resource of the request.
type configChanges struct {
	command controller.AlterConfigs
	asked   []int // places in results of what goes to the controller
	results []configOutcome
}

type configOutcome struct {
	code kafka.ErrorCode
	why  string
}

// askFor adds the change of one resource, or its refusal.
func (a *API) askFor(r *Request, changes *configChanges, kind wire.ConfigResourceType, name string, change controller.ResourceChange) {
	code, why := kafka.ErrNone, ""
	if !r.Conn.IsOperator() || kind != wire.ConfigResourceTypeBroker || !removesConnectionLimits(change.Changes) {
		code, why = a.configRefusal(r.Conn, r.Header.Key, name, configFields(kind, change.Changes)...)
	}
	for _, c := range change.Changes {
		if code == kafka.ErrNone && kind == wire.ConfigResourceTypeTopic && c.Op != controller.ConfigSubtract {
			code, why = a.retentionGroupsRefusal(r, name, c.Key, c.Value)
		}
		// A tool that writes back all described entries also sets each removed setting to its default, which would release it.
		if code == kafka.ErrNone && c.Op != controller.ConfigDelete && isStatusEntry(c.Key) {
			code, why = kafka.ErrInvalidConfig, c.Key+" is read-only, because it reports the topic's state. "+
				"Send only the settings that the topic should have: a described default may keep fewer records than the value in force"
		}
	}
	if code == kafka.ErrNone {
		code, why = a.configTarget(kind, name)
	}
	if code == kafka.ErrNone {
		change.Resource = meta.Resource{Type: meta.ResourceType(kind), Name: name}
		changes.command.Resources = append(changes.command.Resources, change)
		changes.asked = append(changes.asked, len(changes.results))
	}
	changes.results = append(changes.results, configOutcome{code, why})
}

// removesConnectionLimits reports whether the changes do that and nothing else. An operator may make them: such a
// limit can keep every administrator out.
func removesConnectionLimits(changes []controller.ConfigChange) bool {
	return len(changes) > 0 && !slices.ContainsFunc(changes, func(c controller.ConfigChange) bool {
		return c.Op != controller.ConfigDelete || !strings.HasPrefix(c.Key, "max.connections")
	})
}

// configTarget refuses what has no settings that could be changed here.
func (a *API) configTarget(kind wire.ConfigResourceType, name string) (kafka.ErrorCode, string) {
	switch kind {
	case wire.ConfigResourceTypeTopic:
		if name == "" {
			return kafka.ErrInvalidRequest, "a topic's settings need the topic's name"
		}
		return kafka.ErrNone, ""
	case wire.ConfigResourceTypeBroker:
		if name == "" {
			return kafka.ErrNone, ""
		}
		return a.thisBroker(name)
	case wire.ConfigResourceTypeClientMetrics:
		return kafka.ErrInvalidRequest, "client metrics are not supported"
	case wire.ConfigResourceTypeGroupConfig:
		if name == "" {
			return kafka.ErrInvalidRequest, "a group's settings need the group's name"
		}
		return kafka.ErrNone, ""
	}
	return kafka.ErrInvalidRequest, "resources of this type have no settings"
}

// thisBroker refuses the name of another broker. Clients send requests about a
// broker's settings to that broker.
func (a *API) thisBroker(name string) (kafka.ErrorCode, string) {
	if name != strconv.Itoa(int(a.o.Self)) {
		return kafka.ErrInvalidRequest, "this broker is node " + strconv.Itoa(int(a.o.Self)) + "; ask the broker with these settings"
	}
	return kafka.ErrNone, ""
}

// change submits what was asked and fills the outcomes in.
func (a *API) change(ctx context.Context, r *Request, changes *configChanges) {
	changes.command.At = a.o.Broker.Confirmer().Stamp()
	reply, err := a.submitFor(ctx, r, changes.command)
	for n, i := range changes.asked {
		switch {
		case err != nil:
			changes.results[i] = configOutcome{codeOf(err), err.Error()}
		default:
			changes.results[i] = configOutcome{reply.Configs[n].Code, reply.Configs[n].Message}
			if x := reply.Configs[n]; x.Warning != "" && !changes.command.ValidateOnly {
				a.o.Log.Warn("settings were changed: "+x.Warning, "resource", x.Resource.String(), "principal", r.Conn.Principal)
			}
		}
	}
	if err == nil && !changes.command.ValidateOnly && slices.ContainsFunc(changes.command.Resources, setsReadCommitted) {
		clock.Wait(ctx, a.o.Clock, sharepartitionsvc.SettingsLease, nil) // no leader goes by the old value after that
	}
}

func setsReadCommitted(r controller.ResourceChange) bool {
	return slices.ContainsFunc(r.Changes, func(c controller.ConfigChange) bool {
		return c.Key == config.ShareIsolationKey && c.Value != nil && strings.TrimSpace(*c.Value) == "read_committed"
	})
}

// configFields are the rows of the table of rights that a change of settings needs.
func configFields(kind wire.ConfigResourceType, changes []controller.ConfigChange) (fields []string) {
	// Whoever chooses the dead letter topic can have the group's records copied to where they may read them.
	if kind == wire.ConfigResourceTypeGroupConfig &&
		slices.ContainsFunc(changes, func(c controller.ConfigChange) bool { return c.Key == config.DeadLetterTopicKey }) {
		return []string{configField(kind), "DeadLetters"}
	}
	if kind != wire.ConfigResourceTypeBroker {
		return []string{configField(kind)}
	}
	guarded := 0
	for _, c := range changes {
		if config.IsSecurity(c.Key) {
			guarded++
		}
	}
	if guarded > 0 {
		fields = []string{"Security"}
	}
	if guarded < len(changes) || len(changes) == 0 {
		fields = append(fields, configField(kind))
	}
	return fields
}

// configField is the field of the table of rights that stands for a kind of resource.
func configField(kind wire.ConfigResourceType) string {
	switch kind {
	case wire.ConfigResourceTypeTopic:
		return "Topics"
	case wire.ConfigResourceTypeGroupConfig:
		return "Groups"
	}
	return ""
}

// configRefusal refuses a client that may not look at or change settings.
func (a *API) configRefusal(c *Conn, key kafka.APIKey, name string, fields ...string) (kafka.ErrorCode, string) {
	for _, field := range fields {
		if code := a.refusal(c, key, field, name); code != kafka.ErrNone {
			return code, a.needs(c, key, field, name)
		}
	}
	return kafka.ErrNone, ""
}
