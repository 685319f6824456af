package console_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/ops"
)

// probe returns minimal pages that use the same console features as the real pages.
func probe() console.PageSet {
	show := func(r *console.Request, text any) error {
		return r.Render(console.Page{Title: r.FormValue("title"), Template: "text", Data: text})
	}
	return console.PageSet{Templates: fstest.MapFS{"probe.html": {Data: []byte(`{{define "text"}}<p>{{.}}</p>{{end}}`)}},
		Routes: map[string]func(*console.Request) error{
			"GET /{$}": func(r *console.Request) error {
				m, err := r.Admin.Metadata(r.Context())
				if err != nil {
					return err
				}
				return show(r, fmt.Sprint(r.User, " sees ", m.Topics.Names(), " and the cluster: ", r.SeesCluster()))
			},
			"GET /live": func(r *console.Request) error {
				brokers, err := r.Brokers()
				if err != nil {
					return err
				}
				return show(r, brokers.NodeIDs())
			},
			"GET /survey": func(r *console.Request) error {
				s, _, err := r.SlowConn.Survey(r.Context(), kadm.NewClient(r.SlowConn.Client))
				if err != nil {
					return err
				}
				v := s.Evaluate()
				reasons := v.Reasons()
				return show(r, fmt.Sprint(len(s.Statuses), " answer, ", len(s.Partitions), " partitions, reasons ", reasons))
			},
			"GET /reports": func(r *console.Request) error {
				endpoints, err := r.AdminEndpoints()
				if err != nil {
					return err
				}
				told, _ := ops.BrokerStatuses(r.Context(), endpoints)
				return show(r, fmt.Sprint(slices.Sorted(maps.Keys(told)), " answer"))
			},
			"POST /create": func(r *console.Request) error {
				if _, err := r.Admin.CreateTopic(r.Context(), -1, -1, nil, r.FormValue("topic")); err != nil {
					return err
				}
				return r.Redirect("/", "Created "+r.FormValue("topic"))
			},
			"POST /write": func(r *console.Request) error {
				cl, err := r.NewClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
				for p := int32(0); p < 3 && err == nil; p++ {
					record := &kgo.Record{Topic: r.FormValue("topic"), Partition: p, Value: make([]byte, 200_000)}
					err = cl.ProduceSync(r.Context(), record).FirstErr()
				}
				if err != nil {
					return err
				}
				return show(r, "written")
			},
			"GET /read": func(r *console.Request) error {
				cl, err := r.NewClient(kgo.ConsumeTopics(r.FormValue("topic")))
				records, size := 0, 0
				for records < 3 && err == nil {
					got := cl.PollFetches(r.Context())
					got.EachRecord(func(x *kgo.Record) { records, size = records+1, size+len(x.Value) })
					err = got.Err()
				}
				if err != nil {
					return err
				}
				return show(r, fmt.Sprint(size, " bytes"))
			},
			"GET /stream": func(r *console.Request) error {
				s, err := r.Stream()
				if err != nil {
					return err
				}
				if err := s.Append("rows", "text", "<b>\n\nrow"); err != nil {
					return err
				}
				<-r.Context().Done()
				return nil
			},
		}}
}

func expect(t *testing.T, got consoletest.Response, status int, text string) {
	t.Helper()
	if got.Status != status || !strings.Contains(got.Text(), text) {
		t.Errorf("%s: %d %q, want %d with %q", got.URL, got.Status, got.Text(), status, text)
	}
}

func TestOpenCluster(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Set: []string{"admin.console.hosts=kafka.example"}}, probe())
	b := c.Browser()

	t.Run("a change shows at once, and its notice once", func(t *testing.T) {
		expect(t, b.Get("/"), 200, "User:ANONYMOUS sees [] and the cluster: true")
		got := b.Post("/create", url.Values{"topic": {"orders"}})
		expect(t, got, 200, "Created orders")
		b.Await("/", "sees [orders]")
		if strings.Contains(b.Get("/").Text(), "Created") {
			t.Error("the notice is shown again")
		}
		expect(t, b.Get("/nothing"), 404, "There is no page at this address")
	})

	t.Run("a notice is for the browser that sent the form", func(t *testing.T) {
		senders := map[string]*consoletest.Browser{"first": c.Browser(), "second": c.Browser()}
		for topic, sender := range senders {
			sender.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			expect(t, sender.Post("/create", url.Values{"topic": {topic}}), http.StatusSeeOther, "")
		}
		if got := b.Get("/").Text(); strings.Contains(got, "Created") {
			t.Errorf("another browser reads %q", got)
		}
		for topic, sender := range senders {
			expect(t, sender.Get("/"), 200, "Created "+topic)
		}
	})

	t.Run("other origins change nothing", func(t *testing.T) {
		for _, headers := range [][]string{{"Origin", "http://other.example"}, {"Origin", "null"}, {"Origin", "http://127.0.0.1:1"},
			{"Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document"}, {"Sec-Fetch-Site", "same-site", "Origin", b.Base}, {}} {
			expect(t, b.Do("POST", "/create", "topic=planted", headers...), 403, "other origins")
		}
		if topics, err := c.Admin.ListTopics(t.Context()); err != nil || topics.Has("planted") {
			t.Errorf("topics %v, error %v", topics.Names(), err)
		}
		expect(t, b.Do("GET", "/", "", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "iframe"), 403, "other origins")
		expect(t, b.Do("GET", "/", "", "Origin", "http://other.example"), 403, "other origins")
		// following a link from another site is allowed
		expect(t, b.Do("GET", "/", "", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Dest", "document"), 200, "sees")
	})

	t.Run("a name that was rebound gets only metrics and health", func(t *testing.T) {
		for _, host := range []string{"rebound.example:9644", "localhost.rebound.example", "127.0.0.1.rebound.example"} {
			rebound := []string{"Host", host, "Origin", "http://" + host, "Sec-Fetch-Site", "same-origin"}
			expect(t, b.Do("GET", "/", "", rebound...), 421, "admin.console.hosts")
			expect(t, b.Do("POST", "/create", "topic=planted", rebound...), 421, "admin.console.hosts")
		}
		for path, text := range map[string]string{"/metrics": "holdfast_", "/livez": "ok", "/readyz": "ok", "/healthz": "ok"} {
			got := b.Do("GET", path, "", "Host", "rebound.example", "Origin", "http://other.example", "X-Forwarded-For", "192.0.2.1")
			if got.Status != 200 || !strings.Contains(got.Body, text) || got.Header.Get("Content-Security-Policy") != "" {
				t.Errorf("%s: %d, headers %v", path, got.Status, got.Header)
			}
		}
		for _, host := range []string{"localhost:1234", "[::1]:9644", "Kafka.Example"} {
			expect(t, b.Do("GET", "/", "", "Host", host), 200, "sees")
		}
	})

	t.Run("a proxy is not this machine", func(t *testing.T) {
		expect(t, b.Do("GET", "/", "", "X-Forwarded-For", "192.0.2.1"), 403, "own machine")
	})

	t.Run("names stay text", func(t *testing.T) {
		got := b.Get("/?title=" + url.QueryEscape("</title><script>x</script>\u202e"))
		expect(t, got, 200, `</title><script>x</script>\u202e`)
		policy := got.Header.Get("Content-Security-Policy")
		if strings.Contains(got.Body, "<script>") || !strings.HasPrefix(policy, "default-src 'none'") ||
			strings.Contains(policy, "unsafe") {
			t.Errorf("policy %q, page %s", policy, got.Body)
		}
	})

	t.Run("a form that is too large is refused whole", func(t *testing.T) {
		expect(t, b.Post("/create", url.Values{"topic": {"big"}, "z": {strings.Repeat("x", 2<<20+80<<10)}}), 400, "cannot be read")
	})

	t.Run("an open stream does not hold the broker up", func(t *testing.T) {
		rest := openStream(t, b)
		c.Stop(0)
		// a read error is fine: the connection may simply be closed
		if text, _ := io.ReadAll(rest); strings.Contains(string(text), `"done"`) {
			t.Errorf("a stream that was cut off says that it is whole: %s", text)
		}
	})
}

// openStream opens the event stream, reads up to the first row, and returns the rest.
func openStream(t *testing.T, b *consoletest.Browser) io.Reader {
	t.Helper()
	got, err := b.Client.Get(b.Base + "/stream")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = got.Body.Close() }) // a close error does not matter after reading
	in := bufio.NewReader(got.Body)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			t.Fatal(err)
		}
		if line == `data: {"do":"append","id":"rows","html":"<p>&lt;b&gt;\n\nrow</p>"}`+"\n" {
			return in
		}
	}
}

// The cluster has three brokers, so that the console reaches two of the three partition leaders on other brokers.
func TestSecureCluster(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Brokers: 3, Secure: true}, probe())
	c.AddUser("alice")
	if _, err := c.Admin.CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	admin, alice, orders := c.Login("admin"), c.Login("alice"), url.Values{"topic": {"orders"}}

	t.Run("nobody gets in without a password", func(t *testing.T) {
		b := c.Browser()
		if got := b.Get("/?title=x"); got.URL.RequestURI() != "/login?next=%2F%3Ftitle%3Dx" {
			t.Errorf("it has led to %s", got.URL)
		}
		expect(t, b.Post("/create", url.Values{"topic": {"planted"}}), 403, "the change was not made")
		expect(t, b.Do("GET", "/", "", "X-Refresh", "1"), 401, "Log in again")
		expect(t, b.Post("/login", url.Values{"user": {"alice"}, "password": {"wrong"}}), 403, "Unknown user or wrong password")
		expect(t, b.Get("/metrics"), 401, "HTTP Basic")
		expect(t, admin.Get("/metrics"), 401, "HTTP Basic")
		awaitAudit(t, c, 0, `"User:alice"`, `"listener":"console"`, `"PLAIN"`)
	})

	t.Run("a user without rights sees and changes nothing", func(t *testing.T) {
		admin.Await("/", "User:admin sees [orders] and the cluster: true")
		expect(t, alice.Get("/"), 200, "User:alice sees [] and the cluster: false")
		expect(t, alice.Post("/create", url.Values{"topic": {"mine"}}), 403, "You lack the permission")
		expect(t, alice.Post("/write", orders), 403, "You lack the permission")
		expect(t, admin.Post("/write", orders), 200, "written")
		expect(t, admin.Get("/read?topic=orders"), 200, "600000 bytes")
		expect(t, alice.Get("/read?topic=orders"), 403, "You lack the permission")
	})

	t.Run("every broker goes by the browser's address", func(t *testing.T) {
		const elsewhere = "127.0.0.2"
		if l, err := net.Listen("tcp", elsewhere+":0"); err != nil || l.Close() != nil {
			t.Skip("this system has only one address on loopback")
		}
		rule := kadm.NewACLs().Allow("User:alice").AllowHosts(elsewhere).Topics("orders").Operations(kadm.OpWrite)
		if _, err := c.Admin.CreateACLs(t.Context(), rule.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			t.Fatal(err)
		}
		there := c.Login("alice")
		there.Client.Transport = &http.Transport{DisableKeepAlives: true,
			DialContext: (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(elsewhere)}}).DialContext}
		c.Await("alice may write from there", func() bool { return there.Post("/write", orders).Status == 200 })
		expect(t, alice.Post("/write", orders), 403, "You lack the permission")
		expect(t, there.Post("/create", url.Values{"topic": {"theirs"}}), 403, "You lack the permission")
		awaitAudit(t, c, -1, `"User:alice"`, `"listener":"console"`, elsewhere, "theirs")
	})

	t.Run("an open console notices that a broker has gone", func(t *testing.T) {
		admin.Await("/live", "[1 2 3]")
		c.Stop(2)
		admin.Await("/live", "[1 2]")
	})

	t.Run("a session ends with its logout, and with its user", func(t *testing.T) {
		cookies := admin.Client.Jar.Cookies(admin.Get("/").URL)
		expect(t, admin.Post("/logout", nil), 200, "Log in")
		expect(t, c.Browser().Do("GET", "/", "", "Cookie", cookies[0].String(), "X-Refresh", "1"), 401, "Log in again")
		rest := openStream(t, alice)
		password := []kadm.DeleteSCRAM{{User: "alice", Mechanism: kadm.ScramSha256}}
		if _, err := c.Admin.AlterUserSCRAMs(t.Context(), password, nil); err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(rest); err != nil || !strings.Contains(string(text), "The session has ended") {
			t.Errorf("the stream ends with %s, error %v", text, err)
		}
		expect(t, alice.Get("/"), 200, "Log in")
	})
}

// awaitAudit waits until a line in a broker's audit log contains all the texts. If `broker` is -1, any broker's log
// counts.
func awaitAudit(t *testing.T, c *consoletest.Cluster, broker int, texts ...string) {
	t.Helper()
	c.Await(fmt.Sprint("the audit log has ", texts), func() bool {
		for i := range c.Addresses {
			log, err := os.ReadFile(filepath.Join(c.Dir(i), "audit.log"))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(log)) {
				if (broker < 0 || broker == i) && !slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(line, s) }) {
					return true
				}
			}
		}
		return false
	})
}

// If all listeners require authentication, the console requires a login too, even with ACLs disabled.
func TestLoginsWithoutRules(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true, NoACLs: true}, probe())
	expect(t, c.Browser().Get("/"), 200, "Log in")
	expect(t, c.Login("admin").Get("/"), 200, "User:admin sees")
}
