package dropadvice_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/ops/dropadvice"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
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

func TestDropped_KeepsKindsApart(t *testing.T) {
	p := explained(producer("User:a", "x", evidenceOf(drop.Refused, 3, true), evidenceOf(drop.Refused, 4, true),
		evidenceOf(drop.Reported, 7, true)))
	if got := p.Dropped(); got != "7 records refused, 7 records reported failed" {
		t.Error(got)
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
