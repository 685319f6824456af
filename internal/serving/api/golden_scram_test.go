package api_test

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scramQuestions returns requests that alter and describe SCRAM credentials.
func scramQuestions() []question {
	type deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion
	type upsertion = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	set := func(user string, mechanism int8, iterations int32) upsertion {
		return upsertion{Name: user, Mechanism: mechanism, Iterations: iterations,
			Salt: []byte("salt"), SaltedPassword: []byte("salted password")}
	}
	alter := func(deletions deletions, upsertions ...upsertion) *kmsg.AlterUserSCRAMCredentialsRequest {
		q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		q.Deletions, q.Upsertions = deletions, upsertions
		return q
	}
	describe := func(users ...string) *kmsg.DescribeUserSCRAMCredentialsRequest {
		q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
		for _, u := range users {
			q.Users = append(q.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: u})
		}
		return q
	}
	const sha256, sha512 = 1, 2
	return []question{
		{name: "set", q: alter(nil, set("a", sha256, 4096), set("b", sha256, 8192), set("=,\"ü ", sha256, 4096))},
		{name: "set the other mechanism", q: alter(nil, set("a", sha512, 16384))},
		{name: "all", q: describe()},
		{name: "some", q: describe("a", "nobody", "b", "b", "")},
		{name: "set again", q: alter(nil, set("b", sha256, 5000))},
		{name: "set one twice", q: alter(nil, set("twice", sha256, 4096), set("twice", sha256, 5000), set("c", sha256, 4096))},
		{name: "set and delete one", q: alter(deletions{{Name: "b", Mechanism: sha256}}, set("b", sha256, 4096))},
		{name: "delete twice", q: alter(deletions{{Name: "b", Mechanism: sha256}, {Name: "b", Mechanism: sha256}})},
		{name: "too few and too many iterations", q: alter(nil, set("few", sha256, 4095), set("many", sha256, 16385),
			set("none", sha512, 0), set("minus", sha512, -1))},
		{name: "unknown mechanisms", q: alter(deletions{{Name: "deleted"}, {Name: "a", Mechanism: 3}},
			set("zero", 0, 4096), set("three", 3, 4096))},
		{name: "nobody", q: alter(deletions{{Mechanism: sha256}}, set("", sha256, 4096))},
		{name: "nobody is set", q: alter(nil, set("", sha256, 4096))},
		{name: "delete who is not there", q: alter(deletions{{Name: "nobody", Mechanism: sha256}, {Name: "b", Mechanism: sha512}})},
		{name: "what is there after that", q: describe()},
		{name: "delete", q: alter(deletions{{Name: "a", Mechanism: sha256}, {Name: "b", Mechanism: sha256}})},
		{name: "the deleted ones", q: describe("a", "b")},
		{name: "nothing", q: alter(nil)},
	}
}
