//go:build rig

package kerberos_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/tests/harness/rig"
	"holdfast/tests/manual/pages"
)

func TestCommandsLogIn(t *testing.T) {
	t.Parallel()
	r, holdfast := startRealms(t), rig.Binary(t)
	h, addresses := r.startBrokers(1, encrypted, append(rig.Secure(t, "localhost:0"), r.lines(rulesExample, encrypted)...)...)
	truststore := "ssl.ca.location=" + rig.Authority()
	r.write("alice.properties", append(r.lines(clientExample, encrypted), truststore))
	recipe := strings.Fields(strings.Replace(pages.Blocks(t, "kerberos.md", "sh")[0], "a.example:9093", addresses[0], 1))[1:]
	cached := []string{"-b", addresses[0], "-X", "security.protocol=SASL_SSL", "-X", "sasl.mechanism=GSSAPI", "-X", truststore}
	list := append([]string{"topic", "list"}, cached...)
	out, _ := r.try(holdfast, list...)
	wantText(t, out, "run kinit")

	h.Do("topic", "create", "orders")
	for i, encryption := range []string{"aes128-cts", "aes256-cts", "aes128-sha2", "aes256-sha2"} {
		r.admin(home, "ktadd -k alice.keytab -e "+encryption+" alice", "ktadd -k broker.keytab -e "+encryption+" kafka/localhost",
			"setstr kafka/localhost session_enctypes "+encryption)
		h.Processes()[0].Signal(syscall.SIGHUP)
		awaitLog(t, h.Processes()[0], "the keytab was reloaded", i+1)
		wantText(t, r.run(holdfast, recipe...), "logged in with a Kerberos ticket")
		r.run("kinit", "-kt", "alice.keytab", "alice")
		wantText(t, r.run(holdfast, list...), "orders")
		wantText(t, r.run("kcat", append(cached, "-L", "-m", "60", "-X", "sasl.kerberos.min.time.before.relogin=0")...), "orders")
	}

	asBob := slices.Concat(list, []string{"-X", "sasl.kerberos.keytab=bob.keytab", "-X", "sasl.kerberos.principal=Bob@" + partner})
	if out := r.run(holdfast, asBob...); strings.Contains(out, "orders") {
		t.Errorf("Bob sees a topic without an ACL:\n%s", out)
	}
	h.Do("acl", "grant", "producer", "bob-partner", "--topic", "orders", "--yes")
	wantText(t, r.run(holdfast, asBob...), "orders")
}

func TestConfigCheckReadsTheKeytab(t *testing.T) {
	t.Parallel()
	r := startRealms(t)
	for want, set := range map[string][]string{
		"accepts tickets for kafka/localhost@EXAMPLE.COM\n": nil,
		"add kafka/b.example@EXAMPLE.COM to the keytab":     {"advertised.listeners=SASL_PLAINTEXT://b.example:9093"},
		"has no AES key for log/*@EXAMPLE.COM":              {"sasl.kerberos.service.name=log"},
		"a link needs a keytab": append(r.lines(linkExample, plaintext)[:2],
			"mirror.link.old.bootstrap.servers="+r.address),
	} {
		file := slices.Concat([]string{"listeners=SASL_PLAINTEXT://localhost:9093"}, r.lines(brokerExample, plaintext), set)
		out, err := r.try(rig.Binary(t), "config", "check", r.write("server.properties", file))
		wantText(t, fmt.Sprint(out, err), want)
	}
}
