package brokers_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// withRegistry enables the schema registry listener on every broker.
func (f *flock) withRegistry() *flock {
	for _, b := range f.boxes {
		b.extra = append(b.extra, setting("schema.registry.listen", b.host+":8081"))
	}
	return f
}

// registryUser is an HTTP client of one broker's schema registry.
type registryUser struct {
	b      *box
	header http.Header
	tls    *tls.Config
}

func (b *box) registry() registryUser { return registryUser{b: b} }

func (u registryUser) with(name, value string) registryUser {
	u.header = http.Header{name: {value}}
	return u
}

// ask sends the request `line`, given as "METHOD /path", and returns the status and the body. If there is no
// response, it returns 0 and the error text.
func (u registryUser) ask(line, body string) (int, string) {
	method, path, _ := strings.Cut(line, " ")
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		return u.b.f.world.Network.Host("app").Dial(address, time.Second)
	}
	scheme := "http://"
	if u.tls != nil {
		scheme = "https://"
	}
	q, err := http.NewRequestWithContext(u.b.f.t.Context(), method, scheme+u.b.host+":8081"+path, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	if u.header != nil {
		q.Header = u.header
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: dial, TLSClientConfig: u.tls}
	got, err := (&http.Client{Transport: transport, Timeout: 20 * time.Second}).Do(q)
	if err != nil {
		return 0, err.Error()
	}
	text, err := io.ReadAll(got.Body)
	if err := cmp.Or(err, got.Body.Close()); err != nil {
		return 0, err.Error()
	}
	return got.StatusCode, string(text)
}

// want sends a request and checks the response. `want` is the whole body, or "~" and a substring of the body, or
// "!" and an error code.
func (u registryUser) want(line, body, want string) {
	u.b.f.t.Helper()
	status, got := u.ask(line, body)
	ok := status == http.StatusOK && got == want
	switch want[0] {
	case '~':
		ok = strings.Contains(got, want[1:])
	case '!':
		ok = fmt.Sprint(status) == want[1:4] && strings.HasPrefix(got, `{"error_code":`+want[1:]+`,"message":`)
	}
	if !ok {
		u.b.f.t.Errorf("%s at broker %d: %d %.500s, want %s", line, u.b.id, status, got, want)
	}
}

// register registers a schema under `subject`, and returns the schema's id.
func (u registryUser) register(subject, body string) string {
	u.b.f.t.Helper()
	var answer struct{ ID json.Number }
	if status, got := u.ask("POST /subjects/"+subject+"/versions", body); status != 200 || json.Unmarshal([]byte(got), &answer) != nil {
		u.b.f.t.Fatalf("register %s at broker %d: %d %s", subject, u.b.id, status, got)
	}
	return answer.ID.String()
}

// avroRecord returns a request body with an Avro record schema. Each field is NAME:TYPE or NAME:TYPE=DEFAULT.
func avroRecord(name string, fields ...string) string {
	list := make([]string, len(fields))
	for i, field := range fields {
		field, kind, _ := strings.Cut(field, ":")
		kind, value, hasDefault := strings.Cut(kind, "=")
		if list[i] = fmt.Sprintf(`{"name":%q,"type":%q}`, field, kind); hasDefault {
			list[i] = also(list[i], `"default":`+value)
		}
	}
	return fmt.Sprintf(`{"schema":%q}`, fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(list, ",")))
}

// also adds fields to a JSON object.
func also(object, fields string) string { return strings.TrimSuffix(object, "}") + "," + fields + "}" }

func referring(body, name, subject string, version int) string {
	return also(body, fmt.Sprintf(`"references":[{"name":%q,"subject":%q,"version":%d}]`, name, subject, version))
}

// withSchemas runs `test` on a cluster whose brokers have the schema registry listener enabled.
func withSchemas(t *testing.T, brokers int, test func(*testing.T, *flock)) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 70, brokers).withRegistry()
		f.startAll()
		defer f.stopAll()
		test(t, f)
	})
}
