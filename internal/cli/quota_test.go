package cli_test

import (
	"encoding/json"
	"testing"
)

func TestQuota_LifeOfOne(t *testing.T) {
	addr, _ := realBroker(t)
	q := func(args ...string) result {
		t.Helper()
		return hf(t, "", append(append([]string{"quota"}, args...), "-b", addr)...)
	}
	q("list").want(t, 0, "CLIENT ID")
	q("set", "producer_byte_rate=1.5MiB", "request_percentage=12.5", "--user", "ann").want(t, 0,
		"producer_byte_rate of user ann: 1.5 MiB/s")
	q("set", "consumer_byte_rate=1000", "--user", "ann", "--default-client-id").want(t, 0, "user ann with each client-id")
	q("set", "connection_creation_rate=5", "--ip", "0::1").want(t, 0)
	q("list").want(t, 0, "ann", "(default)", "1000 B/s", "12.5", "::1")
	var list []struct {
		Entity map[string]*string
		Quotas map[string]float64
	}
	if err := json.Unmarshal([]byte(q("list", "--user", "ann", "-O", "json").want(t, 0).out), &list); err != nil || len(list) != 2 ||
		list[0].Quotas["producer_byte_rate"] != 1.5*1024*1024 || *list[1].Entity["user"] != "ann" || list[1].Entity["client-id"] != nil {
		t.Errorf("%v: %+v", err, list)
	}
	q("set", "producer_byte_rate=1").want(t, 2, "--user")
	q("set", "producer_byte_rate=fast", "--user", "ann").want(t, 2, "must be a number")
	q("set", "producer_byte_rate=1", "--user", "").want(t, 2, "--default-user")
	q("set", "producer_byte_rate=0", "--user", "ann").want(t, 1, "has to be above 0")
	q("set", "bytes=1", "--user", "ann").want(t, 1, "there is no quota")
	q("set", "connection_creation_rate=5", "--ip", "localhost").want(t, 1, "expected one like 10.0.0.1")
	q("delete", "consumer_byte_rate", "--user", "ann").want(t, 1, "there is no consumer_byte_rate of user ann")
	q("delete", "--user", "ann").want(t, 0, "request_percentage of user ann: removed")
	q("delete", "--user", "ann").want(t, 1, "there is no quota for user ann", "quota list")
	q("list").want(t, 0, "consumer_byte_rate")
}

func TestQuota_ANameThatLimitsNobodyIsRefusedOrWarnedOf(t *testing.T) {
	t.Parallel()
	addr, _ := realBroker(t)
	set := func(flag, name string) result {
		t.Helper()
		return hf(t, "", "quota", "set", "producer_byte_rate=1MiB", flag, name, "-b", addr)
	}
	set("--user", "*").want(t, 2, "--default-user")
	set("--client-id", "*").want(t, 2, "--default-client-id")
	set("--user", "app ").want(t, 0, `warning: A quota for the user "app " does not limit "app"`)
	set("--user", "User:app").want(t, 0, `warning: A quota for the user "User:app" does not limit "app"`)
	hf(t, "", "quota", "delete", "--user", "app", "-b", addr).want(t, 1, "there is no quota for user app")
	hf(t, "", "quota", "list", "-O", "json", "-b", addr).want(t, 0, `"user": "app "`, `"user": "User:app"`)
}
