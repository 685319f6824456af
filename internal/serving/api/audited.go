package api

import (
	"context"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/login"
	"holdfast/internal/serving/changes"
)

// caller is who sent the request, as the audit log names them.
func (r *Request) caller() audit.Caller {
	c := r.Conn.caller()
	c.ClientID = r.clientID()
	return c
}

func (c *Conn) caller() audit.Caller {
	return audit.Caller{Principal: c.Principal, Host: c.Host(), Listener: c.entrance()}
}

// failedLogin is what the audit log hears of a login that was refused.
func failedLogin(by audit.Caller, mechanism string, refused *login.RefusedError) audit.FailedLogin {
	if refused.User != "" {
		by.Principal = kafka.Principal("User:" + refused.User)
	}
	return audit.FailedLogin{Caller: by, Mechanism: mechanism, Reason: refused.Why}
}

// submitFor submits what a client has asked for, and tells the audit log what became of it.
func (a *API) submitFor(ctx context.Context, r *Request, command controller.Command) (controller.Reply, error) {
	if err := a.mayMutate(r, command); err != nil {
		return controller.Reply{}, err
	}
	reply, err := a.submit(ctx, controller.WithPrincipal(command, r.Conn.Principal, a.o.Quorum.Image().FeatureLevel()))
	for _, change := range changes.By(command, &reply, codeOf(err)) {
		change.Caller = r.caller()
		a.o.Audit.Changed(change)
	}
	return reply, err
}

func partitionName(topic string, index kafka.PartitionIndex) string {
	return kafka.TopicPartition{Topic: topic, Partition: index}.String()
}
