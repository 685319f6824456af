package dropadvice

import (
	"fmt"
	"strconv"
	"time"

	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/drop"
)

// Refusal is a drop.Refusal in words. Its texts are safe for a terminal, and lack the final period.
type Refusal struct {
	Who  string // Names the client, its user and its host.
	Why  string // Says what is wrong with the request. It is the same for all clients of a user that have the same problem.
	When string // Says when the request was refused.
	Fix  string
}

// ExplainRefusal puts a refusal into words.
func ExplainRefusal(r drop.Refusal) Refusal {
	w, request := drop.Writer{User: r.User, ClientID: r.ClientID}, shell.Visible(r.Request)
	x := Refusal{Who: describeClient(w, r.Host), When: "last at " + r.Last.UTC().Format(time.RFC3339)}
	if r.Last.Sub(r.First) >= time.Second {
		x.When = "since " + r.First.UTC().Format(time.RFC3339) + ", " + x.When
	}
	if r.IsTooOld() {
		x.Why = fmt.Sprintf("it sends %s version %d, and the brokers need version %d or newer", request, r.TooOld.Sent, r.TooOld.Min)
		x.Fix = "Upgrade the client, or raise its protocol version"
		if r.Request == "Produce" || r.Request == "Fetch" {
			x.Fix = "Set the client's protocol version to Kafka 0.11 or newer (Config.Version in sarama, api_version in kafka-python, " +
				"kafka_version in Telegraf's consumer), or upgrade the client"
		}
		return x
	}
	resource := "topic " + shell.Visible(r.Topic)
	if r.Group != "" {
		resource = "group " + strconv.QuoteToGraphic(r.Group)
	}
	x.Why = fmt.Sprintf("it sends %s, and the ACLs deny its user the %s permission on %s", request, shell.Visible(r.Permission), resource)
	x.Fix = "If the client should have access, grant it, or remove the ACL that denies it. A consumer needs READ on its group " +
		"and on its topics. Then restart the clients that have stopped"
	return x
}
