package operator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/config"
	model "holdfast/internal/sim/operator"
	"holdfast/tests/faults/cluster"
)

// menus leave out the settings after which the operator could not work on.
var menus = model.Menus(
	"node.id", "broker.id", // another broker
	"security.mode", "max.connections", // lock the operator out
	"broker.session.timeout.ms", "broker.heartbeat.interval.ms", "replica.lag.time.max.ms", // how long a dead broker is waited for
	"controlled.shutdown.max.wait.ms", "offsets.commit.timeout.ms", "queued.max.request.bytes", "connections.max.idle.ms",
	"offsets.topic.replication.factor", // one copy is not promised to survive a lost disk
)

// forbidding are the ends of names of settings that may forbid writes, reads or commits. They
// stand for a moment, and are removed before the cluster has to serve.
var forbidding = []string{"max.message.bytes", "message.max.bytes", "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"}

func forbids(key string) bool {
	return slices.ContainsFunc(forbidding, func(end string) bool { return strings.HasSuffix(key, end) })
}

// shreds reports whether a setting gives every few records a segment of their own: with segment.ms=1, each
// minute adds 80,000 files. Such a setting stands until the cluster has been checked with it.
func shreds(key, value string) bool {
	n, err := strconv.Atoi(value)
	rolling := []string{"segment.ms", "log.roll.ms", "segment.index.bytes", "log.index.size.max.bytes"}
	return err == nil && n <= 100 && slices.Contains(rolling, key)
}

// endShredding takes those settings back.
func (r *Run) endShredding() error {
	places := []place{r.wholeCluster()}
	for _, t := range topics {
		places = append(places, r.topic(t.Name))
	}
	for _, n := range r.members() {
		places = append(places, r.broker(n))
	}
	for _, p := range places {
		values := p.values(&r.settings)
		for _, key := range slices.Sorted(maps.Keys(values)) {
			if !shreds(key, values[key]) {
				continue
			}
			if err := r.set(p, key, nil); err != nil {
				return err
			}
		}
	}
	for _, n := range r.members() {
		if err := r.restartWithout(n, shreds); err != nil {
			return err
		}
	}
	return nil
}

// errRefused is a change that the cluster has refused, as it may.
var errRefused = errors.New("refused")

// change has the settings edited, and carried out by do. Until that is done, the old and the
// new ones may be in force.
func (r *Run) change(edit func(*model.Settings), do func() error) error {
	next := r.settings.Clone()
	edit(&next)
	next.Settle()
	err := do()
	r.load.pass(r.settings)
	if errors.Is(err, errRefused) {
		r.say("%v", err)
		return nil
	}
	r.settings = next
	r.load.pass(r.settings)
	return err
}

// place is where settings are changed while the cluster runs.
type place struct {
	name   string
	level  model.Level
	values func(*model.Settings) model.Values
	alter  func(context.Context, *kadm.Client, []kadm.AlterConfig) (kadm.AlterConfigsResponses, error)
}

func (r *Run) topic(name string) place {
	return place{"topic " + name, model.Topic, func(s *model.Settings) model.Values { return s.Topics[name] },
		func(ctx context.Context, admin *kadm.Client, c []kadm.AlterConfig) (kadm.AlterConfigsResponses, error) {
			return admin.AlterTopicConfigs(ctx, c, name)
		}}
}

func (r *Run) wholeCluster() place {
	return place{"the cluster", model.Dynamic, func(s *model.Settings) model.Values { return s.Cluster },
		func(ctx context.Context, admin *kadm.Client, c []kadm.AlterConfig) (kadm.AlterConfigsResponses, error) {
			return admin.AlterBrokerConfigs(ctx, c)
		}}
}

func (r *Run) broker(n *cluster.Node) place {
	values := func(s *model.Settings) model.Values {
		if s.Brokers[n.ID] == nil {
			s.Brokers[n.ID] = model.Values{}
		}
		return s.Brokers[n.ID]
	}
	return place{fmt.Sprint("broker ", n.ID), model.Dynamic, values,
		func(ctx context.Context, admin *kadm.Client, c []kadm.AlterConfig) (kadm.AlterConfigsResponses, error) {
			return admin.AlterBrokerConfigs(ctx, c, int32(n.ID))
		}}
}

// set changes one setting; nil removes it. It asks until it has an answer.
func (r *Run) set(p place, key string, value *string) error {
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key}
	edit := func(s *model.Settings) { delete(p.values(s), key) }
	if value == nil {
		r.say("%s: %s is removed", p.name, key)
	} else {
		r.say("%s: %s=%s", p.name, key, *value)
		change.Op, change.Value = kadm.SetConfig, value
		edit = func(s *model.Settings) { p.values(s)[key] = *value }
	}
	return r.change(edit, func() (refusal error) {
		err := r.ask(healthLimit, func(ctx context.Context, admin *kadm.Client) error {
			answers, err := p.alter(ctx, admin, []kadm.AlterConfig{change})
			for _, a := range answers {
				if a.Err != nil && !kerr.IsRetriable(a.Err) {
					refusal = fmt.Errorf("%w: %s", errRefused, a.ErrMessage)
					return nil
				}
				err = errors.Join(err, a.Err)
			}
			return err
		})
		return errors.Join(err, refusal)
	})
}

// alter makes three drawn changes at a place: new values, and removals of earlier ones.
func (r *Run) alter(p place) error {
	for range 3 {
		if keys := slices.Sorted(maps.Keys(p.values(&r.settings))); r.rng.IntN(6) < len(keys) {
			if err := r.set(p, oneOf(r.rng, keys), nil); err != nil {
				return err
			}
			continue
		}
		s := menus[p.level].Draw(r.rng)
		if err := r.set(p, s.Key, &s.Value); err != nil {
			return err
		}
		if forbids(s.Key) {
			time.Sleep(dwell)
			if err := r.set(p, s.Key, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

func alterTopic(r *Run) error   { return r.alter(r.topic(oneOf(r.rng, topics).Name)) }
func alterCluster(r *Run) error { return r.alter(r.wholeCluster()) }
func alterBroker(r *Run) error  { return r.alter(r.broker(r.someBroker())) }

// lines are values as --set takes them.
func lines(values model.Values) (list []string) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		list = append(list, key+"="+values[key])
	}
	return list
}

// restartWith gives a broker another file. The old one counts until the cluster is healthy.
func (r *Run) restartWith(n *cluster.Node, file model.Values) error {
	r.say("broker %d restarts with %v", n.ID, lines(file))
	return r.change(func(s *model.Settings) { s.Files[n.ID] = file }, func() error {
		return r.restart(n, func() error {
			n.Place.Set = lines(file)
			return nil
		})
	})
}

// restartWithout takes some lines out of a broker's file, if it has any.
func (r *Run) restartWithout(n *cluster.Node, unwanted func(key, value string) bool) error {
	file := maps.Clone(r.settings.Files[n.ID])
	maps.DeleteFunc(file, unwanted)
	if len(file) == len(r.settings.Files[n.ID]) {
		return nil
	}
	return r.restartWith(n, file)
}

// drawFile returns the usual file with two more lines that a broker starts with, and at times
// without its retention.
func (r *Run) drawFile() model.Values {
	for {
		file := maps.Clone(everyFile)
		if r.rng.IntN(2) == 0 {
			delete(file, "log.retention.ms")
		}
		for range 2 {
			if s := menus[model.File].Draw(r.rng); !forbids(s.Key) && s.Value != "" {
				file[s.Key] = s.Value
			}
		}
		var settings []config.Setting
		for key, value := range file {
			settings = append(settings, config.Setting{Key: key, Value: value})
		}
		if _, _, err := config.Load(config.Sources{Flags: settings}); err == nil {
			return file
		}
	}
}

func oneFile(r *Run) error { return r.restartWith(r.someBroker(), r.drawFile()) }

func allFiles(r *Run) error {
	file := r.drawFile()
	for _, n := range r.members() {
		if err := r.restartWith(n, file); err != nil {
			return err
		}
	}
	return nil
}

// shortFile starts one broker with a file from a test system, which keeps records for a moment.
func shortFile(r *Run) error {
	file := maps.Clone(everyFile)
	file["log.retention.ms"] = "500"
	return r.restartWith(r.someBroker(), file)
}

// raiseWhileHung raises a topic's retention while its leader hangs for longer than the old one.
func raiseWhileHung(r *Run) error {
	const old = 4 * time.Second
	name := topics[0].Name
	if err := r.set(r.topic(name), "retention.ms", new(fmt.Sprint(old.Milliseconds()))); err != nil {
		return err
	}
	leader, _, err := r.roles(r.load.of(name))
	if err != nil {
		return err
	}
	if err := leader.Pause(); err != nil {
		return err
	}
	defer leader.Resume()
	if err := r.set(r.topic(name), "retention.ms", new("-1")); err != nil {
		return err
	}
	time.Sleep(old)
	return nil
}
