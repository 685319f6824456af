package schemaapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

func getConfig(_ context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	if err == nil && subject != schema.Global && r.Settings(subject).Config == (schema.Config{}) && !r.flag("defaultToGlobal") {
		err = schema.Errorf(schema.NoConfig, "Subject '%s' does not have subject-level compatibility configured", subject)
	}
	return r.EffectiveSettings(subject).Config, err
}

// configChange holds the settings in a PUT /config request. The same value is returned as the response.
type configChange struct {
	Level     schema.Level  `json:"compatibility,omitzero"`
	Policy    schema.Policy `json:"compatibilityPolicy,omitzero"`
	Normalize *bool         `json:"normalize,omitzero"`
}

func (x configChange) on(c schema.Config) schema.Config {
	c.Level, c.Policy = cmp.Or(x.Level, c.Level), cmp.Or(x.Policy, c.Policy)
	if x.Normalize != nil {
		c.Normalize = *x.Normalize
	}
	return c
}

// settingsBytesMax limits the body of a config or mode request, which is decoded without a CPU slot.
const settingsBytesMax = 16 << 10

// decodeSettings decodes the body into `known`. It also returns all keys of the body, so that the caller can reject the
// settings that it would otherwise ignore.
func (r *request) decodeSettings(known any) (all map[string]any, _ error) {
	if len(r.Body) > settingsBytesMax {
		return nil, schema.Errorf(schema.BodyTooLarge, "settings have at most %d bytes", settingsBytesMax)
	}
	err := cmp.Or(r.decode(known), r.decode(&all))
	return all, err
}

func (r *request) configChange() (x configChange, _ error) {
	all, err := r.decodeSettings(&x)
	if err != nil {
		return x, err
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		switch value := all[key]; {
		case key == "compatibilityLevel" && value != nil: // GET /config uses this key, and some clients send it back.
			x.Level = cmp.Or(x.Level, schema.Level(fmt.Sprint(value)))
		case key == "compatibility", key == "compatibilityPolicy", key == "normalize", schemaformats.IsEmpty(value), value == "":
		// These values ask for what this registry always does.
		case key == "validateFields" && value == false, key == "validateRules" && value == false,
			key == "validateNewSchemas" && value == true:
		case key == "validateNewSchemas":
			return x, schema.Errorf(schema.NotPermitted, "this registry validates every new schema: leave %q out. To keep a schema that "+
				"another registry has accepted, use `holdfast schema import`", key)
		case strings.HasSuffix(key, "RuleSet"):
			return x, schema.Errorf(schema.InvalidRuleSet, "this registry has no rule sets: leave %.40q out", key)
		default:
			return x, schema.Errorf(schema.NotPermitted, "this registry has no setting %.40q: leave it out", key)
		}
	}
	x.Level, x.Policy = upper(x.Level), upper(x.Policy)
	return x, schema.Settings{Config: x.on(schema.Config{})}.Check()
}

func upper[S ~string](s S) S { return S(strings.ToUpper(string(s))) }

func putConfig(ctx context.Context, r *request) (any, error) {
	subject, err := r.name()
	if err != nil {
		return nil, err
	}
	x, err := r.configChange()
	if err != nil {
		return nil, err
	}
	// KafkaJS sets the compatibility level after registering a schema. If that changes nothing and the caller
	// cannot alter the config, report success without storing the level, which would override later global changes.
	if now := r.EffectiveSettings(subject).Config; subject != schema.Global && x.on(now) == now &&
		(!r.s.has(r.By, AlterConfigs, subject) || r.DryRun().CheckWritable(subject) != nil) {
		return x, r.require(Write, subject)
	}
	if _, err := r.subject(AlterConfigs); err != nil {
		return nil, err
	}
	return x, r.change(ctx, "alter", subject, func(c *schemastore.Change) (string, error) {
		next := x.on(c.Settings(subject).Config)
		return fmt.Sprintf("compatibility=%s policy=%s", next.Level, next.Policy), c.SetConfig(subject, next)
	})
}

func deleteConfig(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(AlterConfigs)
	if err != nil {
		return nil, err
	}
	old := r.EffectiveSettings(subject).Config
	if subject != schema.Global && r.Settings(subject).Config == (schema.Config{}) {
		return nil, schemastore.NoSubject(subject)
	}
	return old, r.change(ctx, "alter", subject, func(c *schemastore.Change) (string, error) {
		return "compatibility= policy=", c.SetConfig(subject, schema.Config{})
	})
}

type modeBody struct {
	Mode schema.Mode `json:"mode"`
}

func getMode(_ context.Context, r *request) (any, error) {
	subject, err := r.subject(Describe)
	mode := r.EffectiveSettings(subject).Mode
	switch {
	case err != nil:
	// A subject that a mirror link copies is read-only.
	case mode == schema.ReadWrite && r.DryRun().CheckWritable(subject) != nil:
		mode = schema.ReadOnly
	case subject != schema.Global && r.Settings(subject).Mode == "" && !r.flag("defaultToGlobal"):
		err = schema.Errorf(schema.NoMode, "Subject '%s' does not have subject-level mode configured", subject)
	}
	return modeBody{mode}, err
}

func putMode(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(AlterConfigs)
	if err != nil {
		return nil, err
	}
	var x modeBody
	all, err := r.decodeSettings(&x)
	if err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if !strings.EqualFold(key, "mode") && !schemaformats.IsEmpty(all[key]) {
			return nil, schema.Errorf(schema.NotPermitted, "a mode has no setting %.40q: leave it out", key)
		}
	}
	if x.Mode = upper(x.Mode); x.Mode == "" {
		return nil, schema.Errorf(schema.InvalidMode, "Invalid mode: the body names none")
	}
	return x, r.setMode(ctx, subject, x.Mode)
}

func deleteMode(ctx context.Context, r *request) (any, error) {
	subject, err := r.subject(AlterConfigs)
	if err != nil {
		return nil, err
	}
	if subject != schema.Global && r.Settings(subject).Mode == "" {
		return nil, schemastore.NoSubject(subject)
	}
	old := modeBody{r.EffectiveSettings(subject).Mode}
	return old, r.setMode(ctx, subject, "")
}

func (r *request) setMode(ctx context.Context, subject string, mode schema.Mode) error {
	return r.change(ctx, "alter", subject, func(c *schemastore.Change) (string, error) {
		return "mode=" + string(mode), c.SetMode(subject, mode, r.flag("force"))
	})
}
