package security

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cli/command"
	"holdfast/internal/security/access"
)

func parsed(text string) (*desiredState, error) {
	documents, err := command.ParseDocuments("f", []byte(text))
	if err != nil {
		return nil, err
	}
	return readDesired(documents)
}

func kafkaUser(spec string) string {
	return "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaUser\nmetadata: {name: u}\nspec: {" + spec + "}\n"
}

func kafkaRule(rule string) string {
	return kafkaUser("authorization: {type: simple, acls: [{" + rule + "}]}")
}

func ownRule(rule string) string { return "name: u\nacls:\n- {" + rule + "}\n" }

var meanings = map[string]string{
	`{"name": "\ud83d\ude00\/\\/", "quotas": {"request_percentage": 1}}`: "user \U0001f600/\\/: request_percentage 1",
	ownRule(`role: producer, topic: "a-*", host: 10.0.0.7`):              "user u: allow write on topic a-* from 10.0.0.7",
	ownRule(`allow: "read, write", deny: all, group: 010`): "user u: deny all on group 010; user u: allow read on group 010; " +
		"user u: allow write on group 010",
	"- {name: 'User:*', acls: {allow: describe, cluster: true}}":                        "user *: allow describe on the cluster",
	"users: [{name: 007, quotas: {producer_byte_rate: 010}}]":                           "user 007: producer_byte_rate 10 B/s",
	"quotas: [{default_user: true, client_id: c, request_percentage: '5'}]":             "each user with client-id c: request_percentage 5",
	kafkaUser("authentication: {type: tls}, quotas: {controllerMutationRate: 0.5}"):     "user CN=u: controller_mutation_rate 0.5",
	kafkaUser("authentication: {type: tls, validityDays: 9}"):                           "",
	kafkaRule(`resource: {type: cluster, name: "*"}, operation: IdempotentWrite`):       "user u: allow idempotent-write on the cluster",
	kafkaRule(`resource: {type: group, name: "g*"}, operations: [Read], type: deny`):    `user u: deny read on group g\*`,
	kafkaRule(`resource: {type: topic, name: a, patternType: prefix}, operation: Read`): "user u: allow read on topic a*",
}

func TestApply_WhatFilesMean(t *testing.T) {
	for text, want := range meanings {
		w, err := parsed(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		var p planner
		var got []string
		if err := p.plan(w.subjects); err != nil {
			t.Fatal(err)
		}
		for _, c := range p.changes {
			got = append(got, c.of.String()+": "+c.text)
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%s\nmeans %q\n want %q", text, got, want)
		}
	}
}

const aTopic = "resource: {type: topic, name: a}, operation: Read"

var faults = map[string]string{
	"name:\u00a0u\nacls: []":               "no-break spaces",
	"name: 'u '":                           "ends with a space",
	"":                                     "lists no user",
	"users: [{name: u}, {name: 'User:u'}]": "listed twice",
	"users: [{name: u}]\nacls: [x]":        `line 2: unknown field "acls"`,
	"{name: Group:ops, password: x}":       "only a name and ACLs",
	"name: Group:*":                        "names no group",
	"users: [{name: Group:a}, {name: Group:a}]":                            "listed twice",
	"{name: '*', password: x}":                                             "cannot have a password",
	"{name: '*', quotas: {request_percentage: 1}}":                         "default_user",
	"{name: u, quotas: {producer_byte_rate: 0}}":                           "above 0",
	"quotas: [{ip: 10.0.0.0/8}]":                                           "one ip",
	"quotas: [{user: , request_percentage: 1}]":                            "not empty",
	"{name: u, password: hunter2, password_env: A}":                        "expected one of",
	"{name: u, password: x,hunter2}":                                       "unknown field without a value",
	"name: u\npassword: *hunter2":                                          "needs quotes",
	"name: u\npassword: !hunter2 x":                                        "needs quotes",
	"name: u\npassword: [hunter2]":                                         "single value",
	"name: {{ .Values.user }}":                                             "rendered",
	"users: &a [*a]":                                                       "too many aliases",
	ownRule("role: admin, topic: []"):                                      "topic has no value",
	ownRule("role: admin, topics: a"):                                      `unknown field "topics"`,
	ownRule("role: admin, deny: read"):                                     "cannot be combined",
	ownRule("role: consumer, topic: a"):                                    "needs its group: group: NAME",
	ownRule("allow: read, topic: a, host: "):                               "host has no value",
	ownRule("deny: read, topic: a, host: db.example"):                      "names are not looked up",
	ownRule("deny: read, topic: '*-raw'"):                                  "could match no request",
	ownRule("deny: any, topic: a"):                                         "unknown operation",
	ownRule("deny: read"):                                                  "say on what",
	"{apiVersion: v1, kind: Kafka}":                                        "cannot be applied",
	kafkaUser("authorization: {type: opa}"):                                `type "opa" is not supported`,
	kafkaUser("authentication: {type: oauth}"):                             `type "oauth" is not supported`,
	kafkaUser("authentication: tls"):                                       "is not supported",
	kafkaUser("authentication: {type: tls, issuer: x}"):                    "issuer",
	kafkaUser("authentication: {type: scram-sha-512, password: hunter2}"):  "valueFrom",
	kafkaUser("quotas: {connections: 1}"):                                  "connections",
	kafkaUser("") + "quotas: {producerByteRate: 1}":                        `unknown field "quotas"`,
	kafkaRule(aTopic + ", hosts: 10.0.0.7"):                                "hosts",
	kafkaRule(aTopic + ", host: ''"):                                       "not empty",
	kafkaRule(aTopic + ", type: Deny"):                                     "expected allow, deny",
	kafkaRule(aTopic + ", operations: [Write]"):                            "either",
	kafkaRule("resource: {type: topic}, operation: Read"):                  "name is missing",
	withMetadata("quotas: {producerByteRate: 1}"):                          `unknown field "quotas"`,
	withMetadata("annotations: {strimzi.io/pause-reconciliation: 'true'}"): "paused",
	withMetadata("labels: {strimzi.io/cluster: a}") + "---\n" + withMetadata("labels: {strimzi.io/cluster: b}"): "two clusters",
}

func withMetadata(fields string) string {
	return strings.Replace(kafkaUser(""), "name: u", "name: u, "+fields, 1)
}

func TestApply_RefusesWhatItCannotHonour(t *testing.T) {
	for text, says := range faults {
		if _, err := parsed(text); err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s\nsays %v\nwant %q, and no password", text, err, says)
		}
	}
}

// Every file that parses yields only entities and ACLs that brokers accept.
func FuzzApplyFile(f *testing.F) {
	for _, table := range []map[string]string{meanings, faults} {
		for text := range table {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		documents, err := command.ParseDocuments("f", []byte(text))
		if err != nil {
			return
		}
		for _, d := range documents {
			d.Plain()
		}
		w, err := readDesired(documents)
		if err != nil {
			return
		}
		for _, s := range w.subjects {
			if !s.entity.IsValid() ||
				slices.ContainsFunc(s.rules, func(r access.Rule) bool { return !r.IsValid() || r.WhyUnmatchable() != "" }) {
				t.Errorf("%s: %v", s, s.rules)
			}
		}
	})
}
