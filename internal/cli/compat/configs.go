package compat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/cli/compat/options"
	"holdfast/internal/config"
	"holdfast/internal/ops/display"
)

var configsOptions = options.Spec{
	"bootstrap-server": options.One, "command-config": options.One, "describe": options.Flag, "alter": options.Flag, "all": options.Flag,
	"entity-type": options.Many, "entity-name": options.Many, "entity-default": options.Flag,
	"topic": options.One, "broker": options.One, "group": options.One, "user": options.One, "client": options.One, "ip": options.One,
	"broker-defaults": options.Flag, "user-defaults": options.Flag, "client-defaults": options.Flag, "ip-defaults": options.Flag,
	"add-config": options.One, "add-config-file": options.One, "delete-config": options.Many, "force": options.Flag,
}

var entityKinds = []string{"topic", "client", "user", "broker", "ip", "group"}

// entity is the target of kafka-configs, such as a topic, broker or user. With neither a name nor isDefault, it
// means all entities of its kind.
type entity struct {
	kind, name string
	isDefault  bool
}

func (e entity) isAll() bool { return e.name == "" && !e.isDefault }

// configsCall holds the parsed options of one run of kafka-configs.
type configsCall struct {
	*session
	line     options.Line
	entities []entity // entities holds one entity, or a user and a client id.
	added    map[string]string
	deleted  []string
}

func (t *tool) configs(ctx context.Context, args []string) error {
	line, err := t.parse(configsOptions, args)
	if err != nil {
		return err
	}
	entities, err1 := entitiesOf(line)
	added, err2 := t.addedConfigs(line)
	deleted := strings.Fields(strings.ReplaceAll(strings.Join(line.Values("delete-config"), " "), ",", " "))
	c := &configsCall{line: line, entities: entities, added: added, deleted: deleted}
	if err := cmp.Or(line.Require("bootstrap-server"), exactlyOne(line, "describe", "alter"), err1, err2); err != nil {
		return err
	}
	if err := c.checkLine(); err != nil {
		return err
	}
	if c.session, err = t.admin(line); err != nil {
		return err
	}
	defer c.close()
	return withException(c.execute(ctx))
}

func (c *configsCall) checkLine() error {
	first := c.entities[0]
	switch {
	case first.isDefault && (first.kind == "topic" || first.kind == "group"):
		return fmt.Errorf("%ss have no --entity-default; their defaults are settings of the brokers", first.kind)
	case c.line.Has("describe"):
		return c.line.Exclude("describe", "add-config", "add-config-file", "delete-config")
	case slices.ContainsFunc(c.entities, entity.isAll):
		return errors.New("--alter needs --entity-name or --entity-default")
	case len(c.added)+len(c.deleted) == 0:
		return errors.New("--alter needs --add-config, --add-config-file or --delete-config")
	}
	return c.line.Exclude("add-config", "add-config-file")
}

func (c *configsCall) execute(ctx context.Context) error {
	m, err := c.awaitMetadata(ctx, nil)
	if err != nil {
		return err
	}
	first := c.entities[0]
	switch _, hasSettings := resourceKinds[first.kind]; {
	case c.line.Has("describe") && hasSettings:
		return c.describeSettings(ctx, m, first)
	case c.line.Has("describe"):
		return c.describeClients(ctx)
	case hasSettings:
		err = c.alterSettings(ctx, first)
	case slices.ContainsFunc(c.changedKeys(), isMechanism):
		err = c.alterPasswords(ctx, first)
	default:
		err = c.alterQuotas(ctx)
	}
	if err != nil {
		return err
	}
	if first.isDefault {
		return c.print("Completed updating default config for %ss in the cluster.\n", first.kind)
	}
	return c.print("Completed updating config for %s %s.\n", first.kind, display.Clean(first.name))
}

func (c *configsCall) changedKeys() []string {
	return append(slices.Sorted(maps.Keys(c.added)), c.deleted...)
}

func entitiesOf(line options.Line) ([]entity, error) {
	all, err := entitiesByType(line)
	for _, kind := range entityKinds {
		for _, option := range line.Among(kind, kind+"-defaults") {
			e := entity{kind: kind, name: line.Value(kind), isDefault: option != kind}
			if e.isAll() {
				return nil, fmt.Errorf("--%s is empty: expected a name", kind)
			}
			all, err = append(all, e), cmp.Or(err, line.Exclude(option, "entity-type"))
		}
	}
	isPair := len(all) == 2 && min(all[0].kind, all[1].kind) == "client" && max(all[0].kind, all[1].kind) == "user"
	if err == nil && len(all) != 1 && !isPair {
		err = errors.New("name one --entity-type; only users and clients may stand together")
	}
	return all, err
}

// entitiesByType pairs each --entity-type with the --entity-name or --entity-default in the same position.
func entitiesByType(line options.Line) (all []entity, _ error) {
	for _, plural := range line.Values("entity-type") {
		kind, isPlural := strings.CutSuffix(plural, "s")
		if !isPlural || !slices.Contains(entityKinds, kind) {
			return nil, fmt.Errorf("--entity-type %s: expected one of %ss", plural, strings.Join(entityKinds, "s, "))
		}
		all = append(all, entity{kind: kind})
	}
	names, given := line.Values("entity-name"), line.InOrder("entity-name", "entity-default")
	if len(given) > len(all) || slices.Contains(names, "") {
		return nil, errors.New("each --entity-type takes one --entity-name that is not empty, or --entity-default")
	}
	for i, option := range given {
		if option == "entity-default" {
			all[i].isDefault = true
		} else {
			all[i].name, names = names[0], names[1:]
		}
	}
	return all, nil
}

// addedPair matches the first KEY=VALUE of --add-config. A value in square brackets may contain commas and equal
// signs.
var addedPair = regexp.MustCompile(`^\s*([\w.$-]+)\s*=\s*(?:\[([^\]]*)\]\s*|([^,=\[\]]*))(?:,|$)`)

func (t *tool) addedConfigs(line options.Line) (map[string]string, error) {
	added := map[string]string{}
	for rest := line.Value("add-config"); rest != ""; {
		pair := addedPair.FindStringSubmatch(rest)
		if pair == nil { // The error does not quote the text, which may contain a password.
			return nil, errors.New("--add-config: expected KEY=VALUE,KEY=VALUE, with brackets around a list: KEY=[A,B]")
		}
		added[pair[1]], rest = strings.TrimSpace(pair[2]+pair[3]), rest[len(pair[0]):]
	}
	if !line.Has("add-config-file") {
		return added, nil
	}
	data, err := t.Streams.ReadText(line.Value("add-config-file"), config.PropertiesMax)
	if err != nil {
		return nil, fmt.Errorf("--add-config-file: %w", err)
	}
	list, err := config.ParseProperties(data)
	if err != nil {
		return nil, fmt.Errorf("--add-config-file: %w", err)
	}
	for _, s := range list {
		added[s.Key] = s.Value
	}
	return added, nil
}
