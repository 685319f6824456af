package dropadvice_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
	"holdfast/internal/serving/dropadvice"
)

func producer(user kafka.Principal, id string, all ...drop.Evidence) drop.Producer {
	return drop.Producer{Activity: drop.Activity{Writer: drop.Writer{Topic: "t", User: user, ClientID: id}}, Evidence: all}
}

func evidenceOf(kind drop.Kind, records int64, authorized bool) drop.Evidence {
	return drop.Evidence{Cause: drop.Cause{Kind: kind, Authorized: authorized}, Records: records}
}

func explained(p drop.Producer) dropadvice.Producer { return dropadvice.Explain([]drop.Producer{p})[0] }

func TestExplain_CuresInTheWordsOfTheClient(t *testing.T) {
	for _, c := range []struct{ software, id, patience, delivery string }{
		{"apache-kafka-java", "kafkajs", "delivery.timeout.ms", "enable.idempotence=true"},
		{"librdkafka", "x", "message.timeout.ms=0", "enable.idempotence=true"},
		{"confluent-kafka-python", "x", "message.timeout.ms=0", "enable.idempotence=true"},
		{"kgo", "x", "kgo.RecordRetries", "kgo.AllISRAcks"},
		{"kgo", "holdfast", "--give-up-after", "--acks all"},
		{"sarama", "x", "Producer.Retry.Max", "WaitForAll"},
		{"kafka-python", "x", "delivery_timeout_ms", "enable_idempotence=True"},
		{"", "aiokafka-producer-1", "request_timeout_ms", "enable_idempotence=True"},
		{"", "kafkajs", "MAX_SAFE_INTEGER", "acks: -1"},
		{"", "x", "without a limit", "acks to all"},
	} {
		p := producer("User:a", c.id, evidenceOf(drop.NotRetried, 1, true))
		p.Software, p.Delivery = c.software, drop.AcksOne
		got := explained(p).Problems
		if len(got) != 2 || !strings.Contains(got[0].Fix, c.patience) || !strings.Contains(got[1].Fix, c.delivery) {
			t.Errorf("%v: %v", c, got)
		}
	}
}

// A broker refuses a batch of many small records with the same error as one large record.
func TestExplain_TooLargeMayMeanTheBatch(t *testing.T) {
	refused := evidenceOf(drop.Refused, 100, true)
	refused.Code = kafka.ErrMessageTooLarge
	for software, setting := range map[string]string{"apache-kafka-java": "`batch.size`", "librdkafka": "`batch.size`",
		"kafka-python": "`batch_size`"} {
		p := producer("User:a", "x", refused)
		p.Software = software
		if fix := explained(p).Problems[0].Fix; !strings.Contains(fix, "smaller batches") || !strings.Contains(fix, setting) {
			t.Errorf("%s: %s", software, fix)
		}
	}
}

func TestExplain_TheGrantNamesOnlyPlainNames(t *testing.T) {
	refused := evidenceOf(drop.Refused, 1, false)
	refused.Code = kafka.ErrTopicAuthorizationFailed
	for _, c := range []struct{ user, topic, want string }{
		{"User:billing", "orders.eu-1", "billing --topic orders.eu-1"},
		{"User:billing", "orders*", "billing --topic TOPIC"},
		{"User:*", "--yes", "USER --topic TOPIC"},
		{"User:CN=a b", "", "USER --topic TOPIC"},
	} {
		p := producer(kafka.Principal(c.user), "x", refused)
		p.Topic = c.topic
		if fix := explained(p).Problems[0].Fix; !strings.Contains(fix, "`holdfast acl grant producer "+c.want+"`") {
			t.Errorf("%v: %s", c, fix)
		}
	}
}

func TestErrors_KeepsKindsApart(t *testing.T) {
	p := explained(producer("User:a", "x", evidenceOf(drop.Refused, 3, true), evidenceOf(drop.Refused, 4, true),
		evidenceOf(drop.Reported, 7, true)))
	if got := p.Errors(); got != "7 sends refused, 7 sends reported failed" {
		t.Error(got)
	}
}

func TestExplain_NeverShowsAttemptsAsRecords(t *testing.T) {
	for _, kind := range []drop.Kind{drop.Refused, drop.NotRetried, drop.Reported} {
		seen := producer("User:a", "x", evidenceOf(kind, 6900, true))
		seen.Unknown = 6900
		p := explained(seen)
		for _, text := range []string{p.Summary(), p.Problems[0].Text, p.Problems[1].Text} {
			if !strings.Contains(text, "6900 sends") || strings.Contains(text, "dropped") || p.HasDropped() {
				t.Errorf("%s: %s", kind, text)
			}
		}
		if !strings.Contains(p.Summary(), "may have repeated") {
			t.Errorf("%s: %s", kind, p.Summary())
		}
	}
	if p := explained(producer("User:a", "x", evidenceOf(drop.Lost, 2, true))); !strings.HasSuffix(p.Summary(), ": 2 records lost") {
		t.Error(p.Summary())
	}
}

func TestMissingTopics_AreBoundedAndOfferOnlyFixesThatHelp(t *testing.T) {
	var all []drop.MissingTopic
	for i := range 5 {
		all = append(all, drop.MissingTopic{Writer: drop.Writer{Topic: "logs", ClientID: fmt.Sprint("a\n", i)}, ExpectsCreation: i == 4})
	}
	for i := range 12 {
		all = append(all, drop.MissingTopic{Writer: drop.Writer{Topic: fmt.Sprint("t", i)}})
	}
	got, more := dropadvice.MissingTopics(all)
	if len(got) != 10 || more != 3 {
		t.Fatalf("%d warnings and %d more", len(got), more)
	}
	if w := got[0]; !strings.Contains(w.What, "and 2 more keep asking for topic logs") || strings.Contains(w.What, "\n") ||
		w.CreateCommand != "holdfast topic create logs" || !strings.Contains(w.Alternative, "auto.create.topics.enable=true") ||
		!strings.Contains(w.Alternative, "CREATE permission") {
		t.Errorf("%+v", w)
	}
	if got[1].Alternative != "" {
		t.Errorf("a client that does not ask for creation is offered %q", got[1].Alternative)
	}
}

func TestForemost_NoUserHidesAnother(t *testing.T) {
	all := []drop.Producer{producer("User:guest", "x", evidenceOf(drop.Lost, 1000, false))}
	for i := range 20 {
		all = append(all, producer("User:loud", fmt.Sprint(i), evidenceOf(drop.Lost, 100, true)))
	}
	all = append(all, producer("User:quiet", "x", evidenceOf(drop.Reported, 1, true)))
	for most, want := range map[int][]string{2: {"loud", "quiet"}, 4: {"loud", "loud", "quiet", "guest"}} {
		var got []string
		for _, p := range dropadvice.SelectWorst(dropadvice.Explain(all), most) {
			got = append(got, p.UserName())
		}
		if !slices.Equal(got, want) {
			t.Errorf("the first %d are of %v", most, got)
		}
	}
}

func TestAcceptCommand_IsTheNarrowest(t *testing.T) {
	for w, want := range map[drop.Writer]string{
		{Topic: "t", User: "User:a", ClientID: "x; y"}: "'x; y' --topic t --user User:a",
		{User: "User:a"}: "'' --topic '' --user User:a",
		{Topic: "t", User: "User:a", ClientID: "--all"}: "--topic t --user User:a -- --all",
		{Topic: "t", User: "User:a", ClientID: "\x00"}:  "--topic t --user User:a",
		{Topic: "t", User: "User:a", Others: true}:      "--topic t --user User:a",
		{Others: true}: "--all",
	} {
		if got := explained(drop.Producer{Activity: drop.Activity{Writer: w}}).AcceptCommand(); got != "holdfast producer accept "+want {
			t.Errorf("%+v: %s", w, got)
		}
	}
}

// `group resend` writes its ledger with acks=all and without idempotence, and no flag changes that.
func TestExplain_GivesNoAdviceThatOwnCommandsCannotFollow(t *testing.T) {
	for id, want := range map[string]int{"holdfast": 0, "app": 1} {
		p := producer("User:a", id)
		p.Software, p.Delivery = "kgo", drop.AcksAll
		if got := explained(p).Problems; len(got) != want {
			t.Errorf("%s: %+v", id, got)
		}
	}
}

func TestMissingTopics_NoAutomaticCreationWhileAKeptTopicIsAskedFor(t *testing.T) {
	typo, kept := drop.MissingTopic{ExpectsCreation: true}, drop.MissingTopic{DeletedAt: time.Unix(1, 0)}
	typo.Topic, kept.Topic = "odrers", "pay"
	if alone, _ := dropadvice.MissingTopics([]drop.MissingTopic{typo}); alone[0].Alternative == "" {
		t.Error("automatic creation is not offered for a topic that never existed")
	}
	if both, _ := dropadvice.MissingTopics([]drop.MissingTopic{typo, kept}); both[0].Alternative != "" {
		t.Errorf("the advice %q would block the undeletion of pay", both[0].Alternative)
	}
}

func TestMissingTopics_LeavesAnInternalTopicToKafkaStreams(t *testing.T) {
	who := drop.Writer{Topic: "pur-r-repartition", ClientID: "pur-1-StreamThread-1-producer"}
	got, _ := dropadvice.MissingTopics([]drop.MissingTopic{{Writer: who, ExpectsCreation: true}})
	if w := got[0]; w.CreateCommand != "" || w.Alternative != "" || !strings.Contains(w.Reset, "kafka-streams-application-reset") {
		t.Errorf("the advice = %+v, want a reset and no creation", w)
	}
}
