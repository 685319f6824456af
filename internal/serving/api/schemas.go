package api

// The schema registry: DescribeCluster with the tag Schemas, and the rights of those who call it (decisions/0063).

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/audit"
	"holdfast/internal/serving/schemas"
)

// schemaCallBytesMax has room for the largest body in base64.
const schemaCallBytesMax = schema.BodyBytesMax * 3 / 2

func (a *API) callSchemas(r *Request, q *wire.DescribeClusterRequest) (*Reply, Pending) {
	var call schema.Call
	if len(q.Schemas) > schemaCallBytesMax || json.Unmarshal(q.Schemas, &call) != nil {
		return respond(r, noReport(kafka.ErrInvalidRequest, fmt.Sprintf("a call is JSON of at most %d bytes", schemaCallBytesMax))), nil
	}
	conn, answer := r.Conn, a.o.Schemas.AnswerHere
	if !isBroker(conn) {
		call.By, answer = schema.Caller{Principal: conn.Principal, From: conn.Client, Listener: conn.entrance()}, a.o.Schemas.Answer
	}
	return nil, a.later(r, backgroundMax, func(ctx context.Context) wire.Message {
		report, err := json.Marshal(answer(ctx, call))
		return reportReply(conn, report, err)
	})
}

// schemaRows are the rows of the table of rights that hold for subjects.
var schemaRows = [...]struct {
	key   kafka.APIKey
	field string
}{
	schemas.Describe:     {wire.KeyMetadata, "Topics"},
	schemas.Write:        {wire.KeyProduce, "Topics"},
	schemas.AlterConfigs: {wire.KeyIncrementalAlterConfigs, "Topics"},
	schemas.Delete:       {wire.KeyDeleteTopics, "Topics"},
	schemas.AlterCluster: {wire.KeyElectLeaders, ""},
}

// connOf remembers no rights, since nobody closes it.
func connOf(by schema.Caller) *Conn {
	return &Conn{Principal: by.Principal, Client: by.From, Listener: by.Listener, clearances: clearances{closed: true}}
}

// SchemaRefusal is schemas.Rights.Refusal.
func (a *API) SchemaRefusal(by schema.Caller, right schemas.Right, topic string) string {
	if c, row := connOf(by), schemaRows[right]; !a.may(c, row.key, row.field, topic) {
		return needs(c, row.key, row.field, topic)
	}
	return ""
}

// HasSchemaRight is schemas.Rights.Has.
func (a *API) HasSchemaRight(by schema.Caller, right schemas.Right, topic string) bool {
	return a.sees(connOf(by), schemaRows[right].key, schemaRows[right].field, topic)
}

// CheckSchemaLogin checks a visitor's token, or else its password, as a listener does.
func (a *API) CheckSchemaLogin(ctx context.Context, listener string, v schemas.Visitor) (kafka.Principal, error) {
	c := &Conn{Listener: listener, Principal: kafka.Anonymous, Client: v.From, Gone: ctx.Done()}
	by := audit.Caller{Principal: kafka.Anonymous, Host: c.Host(), Listener: schemas.Entrance}
	if v.Token == "" {
		who, err := a.checkPassword(ctx, c, by, v.User, v.Password)
		return who.Principal, err
	}
	who, err := a.logins.Judge(a.loginClient(c), v.Token)
	if err != nil {
		a.stats.LoginsFailed.Add(1)
		a.o.Audit.LoginFailed(audit.FailedLogin{Caller: by, Mechanism: kafka.OAuthBearer, Reason: err.Error()})
		return "", errors.New("the token is not accepted; the broker's audit log says why")
	}
	return who.Principal, nil
}
