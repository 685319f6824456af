//go:build rig

package kerberos_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// Both libraries send the broker's name as their authorization id. Only alice has permissions, so the user is the ticket's.
func TestPythonClientsWriteAndRead(t *testing.T) {
	t.Parallel()
	r := startRealms(t)
	for _, program := range []string{"python3", "krb5-config"} {
		if _, err := exec.LookPath(program); err != nil {
			rig.Missing(t, "kerberos", err.Error())
		}
	}
	installed, err := rig.Install("kerberos-python", []string{"python3", "-m", "venv", "venv"},
		[]string{"venv/bin/python", "-m", "pip", "install", "-q", "kafka-python==3.0.13", "aiokafka==0.15.0", "gssapi==1.12.0"})
	check(t, err)
	h, addresses := r.startBrokers(1, plaintext)
	r.run("kinit", "-kt", "alice.keytab", "alice")
	for _, library := range []string{"kafka-python", "aiokafka"} {
		h.Do("topic", "create", library)
		client := sites.Run(t, rig.Command{Path: filepath.Join(installed, "venv/bin/python"), Env: r.env, Log: r.path(library + ".log"),
			Args: []string{"testdata/python_clients.py", library, addresses[0], library}})
		code, err := client.WaitExit(3 * time.Minute)
		if code != 0 || err != nil {
			t.Errorf("%s ended with status %d, %v", library, code, err)
		}
		wantText(t, client.Tail(3000), "wrote and read 10 records")
	}
}

func TestFourClientsWriteAndReadWhileBrokersAreKilled(t *testing.T) {
	t.Parallel()
	r := startRealms(t)
	program, stop := r.path("clients"), r.path("stop")
	if out, err := exec.Command("go", "build", "-C", "testdata/clients", "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("build the Go clients: %v\n%s", err, out)
	}
	h, addresses := r.startBrokers(3, plaintext)
	brokers, admin := strings.Join(addresses, ","), rig.NewClient(t, h.Addr())
	r.run("kinit", "-kt", "alice.keytab", "alice")
	clients := map[string]*rig.Process{}
	for topic, c := range map[string]rig.Command{
		"java": sites.Java(r.jvm(), sites.Kafka44.Classpath(t), "", "testdata/WriteAndRead.java",
			r.write("alice.properties", r.lines(clientExample, plaintext)), brokers, "java", stop),
		"librdkafka": {Path: "bash", Args: []string{"testdata/kcat.sh", brokers, "librdkafka", stop}},
		"franz-go":   {Path: program, Args: []string{"franz-go", brokers, "franz-go", r.path("alice.keytab"), stop}},
		"sarama":     {Path: program, Args: []string{"sarama", brokers, "sarama", r.path("alice.keytab"), stop}},
	} {
		rig.CreateTopics(t, admin, rig.Topic{Name: topic, Partitions: 1, Replicas: 3})
		c.Env, c.Log = r.env, r.path(topic+".log")
		clients[topic] = sites.Run(t, c)
		t.Cleanup(clients[topic].KillGroup)
	}
	awaitWrites := func() {
		for topic, client := range clients {
			stored := func() int { return len(sites.Read(t, admin, topic)[sites.Partition{Topic: topic}]) }
			before := stored()
			sites.Await(t, topic+" writes", func() error {
				if !client.Alive() {
					t.Fatalf("%s has ended:\n%s", topic, client.Tail(3000))
				}
				if stored() < before+5 {
					return fmt.Errorf("its output is:\n%s", client.Tail(3000))
				}
				return nil
			})
		}
	}
	awaitWrites()

	// From here on, the clients that cache tickets use the old key, and the others use the new one.
	r.admin(home, "ktadd -k broker.keytab kafka/localhost")
	for _, broker := range h.Processes() {
		broker.Signal(syscall.SIGHUP)
		awaitLog(t, broker, "the keytab was reloaded", 1)
	}
	for i := range h.Places {
		h.Kill(i)
		awaitWrites()
		h.StartOne(i)
		sites.Await(t, "the next broker can stop", func() error {
			_, err := h.Try("cluster", "can-stop", fmt.Sprint(h.Places[(i+1)%len(h.Places)].ID))
			return err
		})
	}
	r.write("stop", nil)
	for name, client := range clients {
		code, err := client.WaitExit(3 * time.Minute)
		_, result, found := strings.Cut(client.Tail(3000), "wrote and read")
		if t.Logf("%s wrote and read%s", name, result); code != 0 || err != nil || !found {
			t.Errorf("%s ended with status %d, %v:\n%s", name, code, err, client.Tail(3000))
		}
	}
}
