//go:build unix

package cli_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops/decode/decodetest"
)

// withRecords starts a broker with topic t and produces each record to the partition set in the record.
func withRecords(t *testing.T, partitions int, records ...*kgo.Record) (string, *kgo.Client) {
	t.Helper()
	addr := broker(t)
	hf(t, "", "topic", "create", "t", "-p", fmt.Sprint(partitions), "-b", addr).want(t, 0)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	if err := cl.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return addr, cl
}

func hfWith(t *testing.T, env []string, args ...string) result {
	t.Helper()
	c := newCall("")
	c.env = env
	code := c.run(t, args...)
	return result{code, c.out.String(), c.err.String()}
}

func putFile(t *testing.T, dir, name string, content []byte) string {
	t.Helper()
	name = filepath.Join(dir, name)
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestConsumeDecode_ShowsJSONAndKeepsTheBytes(t *testing.T) {
	t.Parallel()
	fake, s := decodetest.NewRegistry(t), decodetest.Samples()
	cut := s[0].Value[:9]
	addr, _ := withRecords(t, 1, &kgo.Record{Key: s[2].Value, Value: s[0].Value}, &kgo.Record{Key: []byte("k"), Value: s[1].Value},
		&kgo.Record{Key: []byte("\x00\x00\x00\x00\x00\x00\x00\x2a"), Value: cut}, &kgo.Record{Key: []byte("gone")})
	read := func(args ...string) result {
		return hf(t, "", append([]string{"consume", "t", "-o", ":end", "-b", addr}, args...)...)
	}
	r := hfWith(t, []string{"HOLDFAST_SCHEMA_REGISTRY=" + fake.URL}, "consume", "t", "-o", ":end", "-b", addr).want(t, 0)
	if strings.Contains(r.out, "decode") || fake.Requests() > 0 {
		t.Errorf("nobody asked for decoding: %s", r.out)
	}
	r = read("--decode", "--schema-registry", fake.URL, "-f", `%k %v\n`).want(t, 0,
		"the value of topic t partition 0 offset 2 is printed as bytes: not Avro of schema 2", "--key-type long")
	if want := fmt.Sprintf("%s %s\nk %s\n\x00\x00\x00\x00\x00\x00\x00* %s\ngone \n", s[2].JSON, s[0].JSON, s[1].JSON, cut); r.out != want {
		t.Errorf("got %q\nwant %q", r.out, want)
	}
	r = read("--decode", "--schema-registry", fake.URL, "-f", `%i %v\n`).want(t, 0, "1 "+s[0].JSON)
	if strings.Contains(r.err, "the key") {
		t.Errorf("keys that are not printed were decoded: %s", r.err)
	}

	r = read("--decode", "--schema-registry", fake.URL, "-f", "jsonl").want(t, 0, `"value_decoded":`+s[0].JSON, `"key_decoded":`+s[2].JSON,
		`"value_schema":{"format":"Protobuf","id":4,"name":"shop.Order"}`, `"key_decode_error":"schema 0 is not in the registry"`,
		`"value_decode_error":"not Avro of schema 2: the bytes end`)
	hf(t, "", "topic", "create", "copy", "-p", "1", "-b", addr).want(t, 0)
	hf(t, r.out, "produce", "copy", "-f", "jsonl", "-b", addr).want(t, 0)
	const hex = `%k{hex} %v{hex}\n`
	if got, want := hf(t, "", "consume", "copy", "-o", ":end", "-f", hex, "-b", addr).out, read("-f", hex).out; got != want {
		t.Errorf("the copy has other bytes:\n%s\nwant\n%s", got, want)
	}
	var pretty struct {
		Decoded struct{ ID json.Number } `json:"value_decoded"`
	}
	r = read("--decode", "--schema-registry", fake.URL, "-n", "1").want(t, 0)
	if err := json.Unmarshal([]byte(r.out), &pretty); err != nil || pretty.Decoded.ID != "9007199254740993" {
		t.Errorf("%v: %s", err, r.out)
	}
}

func TestConsumeDecode_WithoutARegistry(t *testing.T) {
	t.Parallel()
	s, own, other := decodetest.Samples(), t.TempDir(), t.TempDir()
	file := putFile(t, own, "order.proto", []byte(`syntax = "proto3"; package shop; import "customer.proto";
		import "confluent/type/decimal.proto"; message Key { string name = 1; }
		message Order { int64 id = 1; Customer customer = 2; confluent.type.Decimal total = 3; }`))
	putFile(t, other, "customer.proto", []byte(`syntax = "proto3"; package shop; message Customer { string name = 1; }`))
	addr, _ := withRecords(t, 1, &kgo.Record{Key: []byte("\xff\xff\xff\xfe"), Value: s[1].Value},
		&kgo.Record{Key: []byte("\x0a\x01a"), Value: s[1].Value[6:]}, &kgo.Record{Value: s[2].Value})
	read := func(args ...string) result {
		return hf(t, "", append([]string{"consume", "t", "-o", ":end", "-f", `%o %k %v\n`, "-b", addr}, args...)...)
	}
	read("--schema-registry", decodetest.NewRegistry(t).Client(t).String()).want(t, 0, s[1].JSON)
	read("--decode").want(t, 0, "2  "+s[2].JSON, "schema 4 is not in", "use --schema-registry URL")
	read("--proto", file, "-I", other, "--message", "Order", "--key-type", "int").want(t, 0, "0 -2 "+s[1].JSON, "1 \x0a\x01a "+s[1].JSON,
		"it has 3 bytes, and the type int has 4")
	read("--proto", file, "-I", other, "--key-message", "shop.Key").want(t, 0, `1 {"name":"a"} `+string(s[1].Value[6:]))

	outside := putFile(t, own, "outside.proto", []byte(`import "../`+filepath.Base(other)+`/customer.proto";`))
	for want, args := range map[string][]string{
		"--proto-path DIR adds":      {"--proto", file},
		"leads out of":               {"--proto", outside},
		"[shop.Key shop.Order]":      {"--proto", file, "-I", other},
		"has no message Bill":        {"--proto", file, "-I", other, "--message", "Bill"},
		"need --proto":               {"--message", "Order"},
		"expected one of short, int": {"--key-type", "integer"},
		"expected a URL":             {"--schema-registry", freeAddress()},
		"nothing to decode":          {"--decode", "--meta-only"},
	} {
		if r := read(args...).want(t, 2, want); r.out != "" {
			t.Errorf("%v printed %q", args, r.out)
		}
	}
}

// A group must not commit past a record whose schema cannot be fetched. Each partition has two plain records, one
// with a schema ID, and two more plain ones.
func TestConsumeDecode_AGroupSkipsNothingWhileTheRegistryIsUnavailable(t *testing.T) {
	t.Parallel()
	const each, framed = 5, 2
	for _, partitions := range []int{1, 4} {
		fake := decodetest.NewRegistry(t)
		var records []*kgo.Record
		var want []string
		for i := range partitions * each {
			r := &kgo.Record{Partition: int32(i / each), Value: []byte("plain")}
			text := "plain"
			if i%each == framed {
				r.Value, text = decodetest.Samples()[0].Value, decodetest.Samples()[0].JSON
			}
			records, want = append(records, r), append(want, fmt.Sprintf("%d/%d/%s", i/each, i%each, text))
		}
		addr, cl := withRecords(t, partitions, records...)
		var printed []string
		read := func(url string, code int, said ...string) {
			t.Helper()
			r := hf(t, "", "consume", "t", "-g", "g", "-n", fmt.Sprint(len(want)-len(printed)), "-f", `%p/%o/%v\n`, "-b", addr,
				"--decode", "--schema-registry", url).want(t, code, said...)
			printed = append(printed, strings.Fields(r.out)...)
		}
		stops := func(url, why string) {
			t.Helper()
			read(url, 1, why, "offset 2 with schema 2", "neither printed nor committed")
			committed, err := kadm.NewClient(cl).FetchOffsets(t.Context(), "g")
			if err != nil || len(committed["t"]) == 0 {
				t.Fatalf("%v, %v", committed, err)
			}
			for _, o := range committed["t"] {
				if o.At > framed {
					t.Fatalf("%s: partition %d is committed at %d", why, o.Partition, o.At)
				}
			}
		}
		stops("http://"+freeAddress(), "does not answer")
		stops(fake.URL+"/wrong/path", "the URL is wrong")
		fake.Fail(http.StatusServiceUnavailable)
		stops(fake.URL, "fails: HTTP 503")
		fake.Fail(http.StatusUnauthorized)
		stops(fake.URL, "refuses the login")
		fake.Fail(0)
		read(fake.URL, 0)
		if slices.Sort(printed); !slices.Equal(printed, want) {
			t.Errorf("printed %q\nwant each once: %q", printed, want)
		}
	}
}

// A new group that starts at the log end has no committed offset when its first record arrives. If decoding is
// interrupted, the next run must not skip that record.
func TestConsumeDecode_AGroupThatBeganAtTheEndKeepsItsPlace(t *testing.T) {
	t.Parallel()
	fake, sample := decodetest.NewRegistry(t), decodetest.Samples()[0]
	addr, cl := withRecords(t, 1)
	args := []string{"consume", "t", "-g", "g", "-o", "end", "-n", "1", "-f", "%o %v", "-b", addr,
		"--decode", "--schema-registry", fake.URL}
	fake.Hang()
	c, ended := newCall(""), make(chan int)
	go func() { ended <- c.run(t, args...) }()
	var written int64
	await(t, "a record is read", func() bool {
		written++
		return cl.ProduceSync(t.Context(), &kgo.Record{Value: sample.Value}).FirstErr() == nil && fake.Requests() > 0
	})
	c.interrupts <- os.Interrupt
	if code := <-ended; code != 0 || c.out.String() != "" {
		t.Fatalf("status %d: %s%s", code, c.out, c.err)
	}
	committed, err := kadm.NewClient(cl).FetchOffsets(t.Context(), "g")
	place, ok := committed.Lookup("t", 0)
	if err != nil || !ok || place.At >= written {
		t.Fatalf("the group is at %+v, of %d records: %v", place, written, err)
	}
	fake.Fail(0)
	if r := hf(t, "", args...).want(t, 0); r.out != fmt.Sprint(place.At, " ", sample.JSON) {
		t.Errorf("went on at %s, not at %d", r.out, place.At)
	}
}

// securedRegistry serves the registry over mutual TLS. It returns the URL and one PEM file that serves as CA,
// client certificate and key.
func securedRegistry(t *testing.T, fake *decodetest.Registry) (url, file string) {
	t.Helper()
	server := httptest.NewUnstartedServer(fake)
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return server.URL, putFile(t, t.TempDir(), "all.pem", slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
}

func TestConsumeDecode_LoginAndTLSFromFlagsEnvironmentAndProfile(t *testing.T) {
	t.Parallel()
	const secret, login = "s3cret", "schema.registry.basic.auth.user.info=ann:s3cret"
	encoded := base64.StdEncoding.EncodeToString([]byte("ann:" + secret))
	fake, sample := decodetest.NewRegistry(t), decodetest.Samples()[0]
	fake.Require("Basic " + encoded)
	url, file := securedRegistry(t, fake)
	addr, _ := withRecords(t, 1, &kgo.Record{Value: sample.Value})
	home := []string{"HOLDFAST_CONFIG=" + filepath.Join(t.TempDir(), "config.yaml")}
	run := func(env []string, args ...string) result {
		t.Helper()
		r := hfWith(t, slices.Concat(home, env), args...)
		if said := r.out + r.err; strings.Contains(said, secret) || strings.Contains(said, encoded) {
			t.Errorf("%v shows the password: %s", args, said)
		}
		return r
	}
	read := func(env []string, args ...string) result {
		t.Helper()
		return run(env, append([]string{"consume", "t", "-n", "1", "-f", "%v", "--decode"}, args...)...)
	}
	trust, own := "-Xschema.registry.ssl.ca.location="+file, "-Xschema.registry.ssl.certificate.location="+file
	withLogin := strings.Replace(url, "://", "://ann:"+secret+"@", 1)
	read(nil, "-b", addr, "--schema-registry", withLogin).want(t, 1, "is not trusted", "ssl.ca.location=FILE")
	read(nil, "-b", addr, "--schema-registry", withLogin, trust).want(t, 1, "does not answer")
	read(nil, "-b", addr, "--schema-registry", withLogin, trust, own).want(t, 0, sample.JSON)
	read(nil, "-b", addr, "--schema-registry", url, trust, own, "-X", login+"x").want(t, 1, "refuses the login")
	read(nil, "-b", addr, "--schema-registry", "http://ann:"+secret+"/x@host").want(t, 2, "percent-encoded")
	read(nil, "-b", addr, "--schema-registry", url, "-X", "basic.auth.user.info="+secret).want(t, 2, "USER:PASSWORD")
	read([]string{"HOLDFAST_SCHEMA_REGISTRY=" + url, "HOLDFAST_CLIENT_SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO=ann:" + secret},
		"-b", addr, trust, own).want(t, 0, sample.JSON)
	properties := putFile(t, t.TempDir(), "client.properties", []byte("schema.registry.url="+url+"\nbasic.auth.user.info=ann:"+secret))
	read(nil, "-b", addr, "-F", properties, trust, own).want(t, 0, sample.JSON)

	run(nil, "profile", "create", "bad", "-b", addr, "--schema-registry", "ann:"+secret+"@host").want(t, 2, "expected a URL")
	run(nil, "profile", "create", "url", "-b", addr, "--schema-registry", withLogin, "-X", "schema.registry.url="+withLogin).want(t, 0)
	run(nil, "profile", "create", "p", "-b", addr, "--schema-registry", url, "-X", login, trust, own).want(t, 0)
	run(nil, "profile", "show").want(t, 0, "Registry: "+url, "user.info=(hidden)")
	run(nil, "profile", "show", "url").want(t, 0, "Registry: "+url)
	run(nil, "profile", "list", "-O", "json").want(t, 0, `"schema_registry"`)
	read(nil).want(t, 0, sample.JSON)
	read(nil, "--schema-registry", url+"/").want(t, 0, sample.JSON)
	read([]string{"HOLDFAST_SCHEMA_REGISTRY=" + fake.URL}, "--profile", "p").want(t, 0, sample.JSON)
	// The profile's registry credentials are not sent to another URL, and the profile's registry is not used for
	// another cluster.
	read(nil, "--schema-registry", fake.URL).want(t, 1, "refuses the login")
	elsewhere, _ := withRecords(t, 1, &kgo.Record{Value: sample.Value})
	read(nil, "-b", elsewhere).want(t, 0, "not in the cluster's registry")

	fake.Require("Bearer " + secret)
	read(nil, "-X", "schema.registry.bearer.auth.token="+secret).want(t, 0, sample.JSON)
}

func TestConsumeDecode_EscapesC1Controls(t *testing.T) {
	t.Parallel()
	addr, _ := withRecords(t, 1, &kgo.Record{Key: []byte("\u009b"), Value: behindID(8, "[\"\u0080\u009b2J£\"]")})
	for _, format := range []string{"json", "jsonl", "%v"} {
		r := hf(t, "", "consume", "t", "--decode", "-f", format, "-o", ":end", "-b", addr).want(t, 0)
		if strings.Contains(r.out, "\u009b") || !strings.Contains(r.out, `\u0080\u009b2J£`) {
			t.Errorf("-f %s prints %q", format, r.out)
		}
	}
}
