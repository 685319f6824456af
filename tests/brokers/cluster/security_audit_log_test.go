package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// The audit log must cover everything from the change that turns security on to the change that turns it off, and
// nothing else.
func TestTrail_FollowsTheSecurityMode(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress, "super.users", "User:ANONYMOUS")
		r.MustStart()
		c := r.Client()
		admin := kadm.NewClient(c)
		r.CreateTopic(c, "before", 1)
		brokertest.AlterCluster(t, admin, "security.mode", "observe")
		r.CreateTopic(c, "during", 1)
		brokertest.AlterCluster(t, admin, "security.mode", "off")
		<-time.After(2 * time.Minute)
		r.CreateTopic(c, "after", 1)
		<-time.After(2 * time.Second)
		log, err := vfs.ReadFile(r.Env.Disk, brokertest.DataDir+"/audit.log", 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSpace(string(log)), "\n")
		if len(lines) != 3 || !strings.Contains(lines[0], "security.mode=observe") || !strings.Contains(lines[2], "security.mode=off") ||
			!strings.Contains(lines[1], `"result":"done","principal":"User:ANONYMOUS","host":"client","listener":"PLAINTEXT"`) ||
			!strings.Contains(lines[1], `"operation":"create","resource":"topic","name":"during","detail":"partitions=1`) {
			t.Errorf("%s", log)
		}
		if m := r.Metrics(); m["holdfast_audit_lines_total"] != 3 || m["holdfast_audit_lost_events_total"] != 0 {
			t.Error(m["holdfast_audit_lines_total"], m["holdfast_audit_lost_events_total"])
		}
	})
}

// Failed logins must be recorded in the audit log, without the attempted password.
func TestTrail_NamesWhoFailsToLogIn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "listeners", "PLAINTEXT://"+brokertest.StandaloneAddress+",SASL_PLAINTEXT://broker:9093",
			"super.users", "User:ANONYMOUS")
		r.MustStart()
		c := r.Client()
		brokertest.AlterCluster(t, kadm.NewClient(c), "security.mode", "observe")
		guess := r.Client(kgo.SeedBrokers("broker:9093"), kgo.SASL(scram.Auth{User: "ann", Pass: "hunter2"}.AsSha256Mechanism()))
		for range 3 {
			if err := guess.Ping(context.Background()); err == nil {
				t.Error("a user that does not exist is in")
			}
		}
		<-time.After(2 * time.Minute)
		log, err := vfs.ReadFile(r.Env.Disk, brokertest.DataDir+"/audit.log", 1<<20)
		const want = `"event":"login","result":"failed","principal":"User:ann","host":"client","listener":"SASL_PLAINTEXT"`
		if err != nil || strings.Count(string(log), want) != 2 || !strings.Contains(string(log), `"mechanism":"SCRAM-SHA-256"`) ||
			strings.Contains(string(log), "hunter2") {
			t.Errorf("%v %s", err, log)
		}
	})
}

// An audit log that cannot be written must be reported in the broker's health, and must not stop the broker from
// serving.
func TestTrail_TroubleIsSaid(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress, "audit.log.file", "/nowhere/audit.log",
			"super.users", "User:ANONYMOUS")
		r.MustStart()
		c := r.Client()
		brokertest.AlterCluster(t, kadm.NewClient(c), "security.mode", "observe")
		r.CreateTopic(c, "t", 1)
		r.ProduceN(c, "t", 0, 3)
		<-time.After(time.Second)
		code, body := r.Get("/readyz")
		if code != 200 || !strings.Contains(body, "[!] audit log: it cannot be written") || !strings.Contains(body, "/nowhere") {
			t.Error(code, body)
		}
	})
}
