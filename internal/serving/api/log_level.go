package api

// This file serves the level of the broker's log, as Kafka's resource type BROKER_LOGGER and as operations of our own.
//
// Deviations from Apache Kafka:
//   - There is only the logger `root`. TRACE means DEBUG, and FATAL means ERROR.
//   - A level goes back by itself after operation.LogLevelUsually. Deleting it goes back at once; Kafka refuses that for `root`.

import (
	"context"
	"errors"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/peer"
	"holdfast/internal/platform/loglevel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/operation"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/auditevents"
)

const (
	rootLogger = "root"
	// logLevelWait is how long a broker waits for the member that it has passed a request on to.
	logLevelWait = 5 * time.Second
)

func (a *API) getLogLevel(context.Context, *Request, kafka.BrokerID) (operation.LogLevel, error) {
	if a.o.LogLevel == nil {
		return operation.LogLevel{}, errNoService
	}
	s := a.o.LogLevel.State()
	return operation.LogLevel{Level: s.Level.String(), Until: s.Until.UTC(), Usual: a.o.LogLevel.Usual().String()}, nil
}

func (a *API) setLogLevel(ctx context.Context, r *Request, q operation.LogLevelChange) (operation.LogLevel, error) {
	if err := a.changeLogLevel(q, false); err != nil {
		return operation.LogLevel{}, err
	}
	return a.getLogLevel(ctx, r, q.Broker)
}

func (a *API) changeLogLevel(q operation.LogLevelChange, validateOnly bool) error {
	level, isKnown := loglevel.Parse(q.Level)
	switch {
	case a.o.LogLevel == nil:
		return errNoService
	case q.Level != "" && !isKnown:
		return errUnknownLevel
	case q.Level != "" && (q.ForMs <= 0 || q.ForMs > operation.LogLevelAtMost.Milliseconds()):
		return refusalf(kafka.ErrInvalidRequest, "a log level can be set for at most %.0f hours", operation.LogLevelAtMost.Hours())
	case validateOnly:
	case q.Level == "":
		a.o.LogLevel.Reset()
	default:
		a.o.LogLevel.Set(level, time.Duration(q.ForMs)*time.Millisecond)
	}
	return nil
}

var errUnknownLevel = refusalf(kafka.ErrInvalidConfig, "the log level must be DEBUG, INFO, WARN or ERROR")

func memberOfLevelChange(q operation.LogLevelChange) kafka.BrokerID { return q.Broker }

func namedMember(id kafka.BrokerID) kafka.BrokerID { return id }

// forwardLogLevel returns the handler that passes an operation on to the member that it names.
func forwardLogLevel[Q any](op operation.Op[Q, operation.LogLevel], member func(Q) kafka.BrokerID) operationHandler[Q, operation.LogLevel] {
	return func(a *API, ctx context.Context, _ *Request, q Q) (operation.LogLevel, error) {
		if a.o.Send == nil {
			return operation.LogLevel{}, errNoService
		}
		level, err := peer.Ask(ctx, a.o.Send, peer.Target{To: member(q), Purpose: peer.Report}, op, q)
		switch {
		case errors.Is(err, operation.ErrUnsupported), errors.Is(err, kafka.ErrUnsupportedVersion):
			err = refusalf(kafka.ErrInvalidRequest, "its version cannot change the log level: upgrade it, or restart it with --verbose")
		case err != nil:
			err = refusalf(kafka.ErrRequestTimedOut, "broker %d has got no result from it: %v", a.o.Self, err)
		}
		return level, err
	}
}

// describeLoggers returns the entries of this broker's resource BROKER_LOGGER.
func (a *API) describeLoggers(names []string) []wire.DescribeConfigsResponseResourceConfig {
	if a.o.LogLevel == nil || !wanted(names, rootLogger) {
		return nil
	}
	out := wire.NewDescribeConfigsResponseResourceConfig()
	out.Name, out.Value = rootLogger, new(a.o.LogLevel.State().Level.String())
	out.Source = wire.ConfigSourceDynamicBrokerLoggerConfig
	return []wire.DescribeConfigsResponseResourceConfig{out}
}

// alterLoggers applies the changes of an IncrementalAlterConfigs request to the resource BROKER_LOGGER of the broker `name`.
func (a *API) alterLoggers(r *Request, name string, changes []controller.ConfigChange, validateOnly bool) configOutcome {
	code, why := a.configRefusal(r.Conn, r.Header.Key, name, "")
	if code == kafka.ErrNone {
		code, why = a.thisBroker(name)
	}
	if code != kafka.ErrNone || len(changes) == 0 {
		return configOutcome{code, why}
	}
	q, err := levelChangeOf(a.o.Self, changes)
	if err == nil {
		err = a.changeLogLevel(q, validateOnly)
	}
	if err != nil {
		return configOutcome{codeOf(err), reasonOf(err)}
	}
	if !validateOnly {
		for _, change := range auditevents.ForLogLevel(q, operation.LogLevel{}, nil) {
			change.Caller = a.changeCaller(r, change)
			a.o.Audit.Changed(change)
		}
	}
	return configOutcome{}
}

// levelChangeOf translates at least one change of Kafka's loggers.
func levelChangeOf(self kafka.BrokerID, changes []controller.ConfigChange) (q operation.LogLevelChange, _ error) {
	for _, c := range changes {
		if c.Key != rootLogger {
			return q, refusalf(kafka.ErrInvalidConfig, "Holdfast has only one logger: use root=DEBUG")
		}
	}
	switch c := changes[0]; {
	case len(changes) > 1:
		return q, refusalf(kafka.ErrInvalidRequest, "the logger root is named twice")
	case c.Op == controller.ConfigDelete:
		return operation.LogLevelChange{Broker: self}, nil
	case c.Op != controller.ConfigSet:
		return q, refusalf(kafka.ErrInvalidRequest, "a log level can only be set or deleted")
	case c.Value == nil || *c.Value == "":
		return q, errUnknownLevel
	default:
		return operation.LogLevelChange{Broker: self, Level: *c.Value, ForMs: operation.LogLevelUsually.Milliseconds()}, nil
	}
}
