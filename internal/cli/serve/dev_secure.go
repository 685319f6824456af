package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cli/connect"
	"holdfast/internal/cli/security"
	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/security/access"
	"holdfast/internal/security/client"
	"holdfast/internal/security/clientfile"
)

// These are the two users of `dev --secure`, and the name of the profile that logs in as the administrator.
const (
	devAdmin   = "admin"
	devUser    = "app"
	devProfile = "dev-secure"
)

// devSecurity is the directory of certificates and client files for `dev --secure`, with the users' passwords. Only
// its owner can read the directory.
type devSecurity struct {
	dir       string
	passwords map[string]string   // passwords maps user names to passwords.
	mechanism kadm.ScramMechanism // mechanism is the one in the client files. It is set when the users are created.
}

// devClients holds the profile name and the paths of the config files that `dev --secure` writes for clients.
type devClients struct {
	Profile     string `json:"profile"`
	Admin       string `json:"admin_properties"`
	Properties  string `json:"client_properties"`
	Librdkafka  string `json:"librdkafka_conf"`
	Authorities string `json:"authorities"`
}

func (s *devSecurity) file(name string) string { return filepath.Join(s.dir, name) }

func (s *devSecurity) clients() *devClients {
	return &devClients{Profile: devProfile, Admin: s.file("admin.properties"), Properties: s.file("client.properties"),
		Librdkafka: s.file("librdkafka.conf"), Authorities: s.file("ca.pem")}
}

// print tells the user which users exist and which files log in as them.
func (c *devClients) print(a *app) error {
	_, err := fmt.Fprintf(a.Streams.Out, `
Clients need TLS and a login:

  %s  may do everything: --profile %s, and for Kafka's own tools
         %s
  %s    may use topics and groups: for Java and -F, and for librdkafka
         %s
         %s
`, devAdmin, c.Profile, c.Admin, devUser, c.Properties, c.Librdkafka)
	return err
}

// secureDev prepares the certificates and passwords for `dev --secure`, and changes `o` so that the brokers require
// TLS and SASL.
func (a *app) secureDev(o *serverOptions) (*devSecurity, error) {
	if o.dataDir == "" && !a.saysDataDir(*o) {
		dir, err := a.userDataDir()
		if err != nil {
			return nil, err
		}
		// Use a separate data directory, because the clients of an existing unsecured dev cluster do not
		// authenticate.
		o.dataDir = dir + "-secure"
	}
	if o.listeners == "" {
		o.listeners = client.SASLSSL + "://" + ops.DefaultBroker
	}
	scheme, at, _ := strings.Cut(o.listeners, "://")
	host, _, err := net.SplitHostPort(at)
	if scheme != client.SASLSSL || err != nil {
		return nil, failure.Usagef("--listeners %s: with --secure, expected %s://HOST:PORT", o.listeners, client.SASLSSL)
	}
	dir, err := filepath.Abs(o.dataDir)
	if err != nil {
		return nil, err
	}
	s := &devSecurity{dir: dir + "-clients", passwords: map[string]string{}}
	names := []string{"localhost", "127.0.0.1", "::1"}
	if !slices.Contains(names, host) && host != "" {
		names = append(names, host)
	}
	if err := devCertificate(s.file("broker.pem"), s.file("ca.pem"), names, a.Streams.Clock.Now()); err != nil {
		return nil, err
	}
	for user, file := range map[string]string{devAdmin: s.clients().Admin, devUser: s.clients().Properties} {
		if s.passwords[user], err = a.keptPassword(file); err != nil {
			return nil, err
		}
	}
	o.set = append([]string{"ssl.keystore.location=" + s.file("broker.pem"), "super.users=User:" + devAdmin,
		"sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN"}, o.set...)
	return s, nil
}

var passwordInFile = regexp.MustCompile(`password="([a-z2-7]+)"`)

// keptPassword returns the password in a client file from an earlier start, or generates a new one.
func (a *app) keptPassword(file string) (string, error) {
	const most = 64 << 10
	text, err := a.Streams.ReadInput(file, most)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	if found := passwordInFile.FindSubmatch(text); found != nil {
		return string(found[1]), nil
	}
	_, drawn, err := a.Password(security.PasswordSource{})
	return drawn, err
}

// loginAs returns the TLS and SASL configuration for connecting as `user`.
func (s *devSecurity) loginAs(a *app, user string) (ops.Secured, error) {
	return a.secureBy("security.protocol="+client.SASLSSL, "sasl.mechanism="+s.mechanism.String(), "ssl.ca.location="+s.file("ca.pem"),
		"sasl.username="+user, "sasl.password="+s.passwords[user])
}

// secureBy builds the TLS and SASL configuration from KEY=VALUE client properties.
func (a *app) secureBy(properties ...string) (ops.Secured, error) {
	c, err := a.WithOptions(ops.DefaultClient(), properties)
	if err != nil {
		return ops.Secured{}, err
	}
	return connect.Secure(c.Security)
}

// enforce creates the users and ACLs of `dev --secure`, and then sets security.mode=enforce. It authenticates with
// the broker secret, which the local user can read.
func (d *devCluster) enforce(ctx context.Context) error {
	s, a := d.security, d.a
	c := ops.DefaultClient()
	c.Brokers = []string{d.brokers[0].Listener}
	var err error
	if c.Secured, err = a.secureBy("security.protocol="+client.SSL, "ssl.ca.location="+s.file("ca.pem")); err != nil {
		return err
	}
	asks := &security.App{App: connect.New(a.Program)}
	asks.Streams.Out = io.Discard
	adm, err := asks.ConnectAsOperator(ctx, c)
	if err != nil {
		return err
	}
	defer adm.Close()
	s.mechanism = accessadmin.DefaultMechanism(ctx, asks.Conn)
	for user, password := range s.passwords {
		want, err := accessadmin.MechanismsOf(ctx, adm, user) // A user from an earlier start keeps its mechanisms.
		if err != nil {
			return err
		}
		if !slices.Contains(want, s.mechanism) {
			want = append(want, s.mechanism)
		}
		p := accessadmin.NewPassword{User: user, Password: password, Iterations: accessadmin.DefaultIterations, Want: want}
		if err := p.Set(ctx, adm); err != nil {
			return err
		}
	}
	everything := []access.Name{{Pattern: access.Literal, Text: access.Wildcard}}
	if err := asks.CreateACLs(ctx, access.Admin.Rules("User:"+devUser, everything, everything, everything...)); err != nil {
		return err
	}
	mode := config.SecurityEnforce
	answers, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.SecurityModeKey, Value: &mode}})
	if err == nil && len(answers) > 0 {
		err = answers[0].Err
	}
	return err
}

// writeClients writes the config files for Java and librdkafka clients, and saves the administrator's profile.
func (d *devCluster) writeClients() error {
	s, files := d.security, d.security.clients()
	var brokers []string
	for _, b := range d.brokers {
		brokers = append(brokers, b.Listener)
	}
	ca, err := os.ReadFile(files.Authorities)
	if err != nil {
		return err
	}
	login := func(user string) clientfile.Login {
		return clientfile.Login{Brokers: brokers, CA: string(ca), User: user, Password: s.passwords[user], Mechanism: s.mechanism.String()}
	}
	for name, text := range map[string][]byte{
		files.Admin:      login(devAdmin).Java(),
		files.Properties: login(devUser).Java(),
		files.Librdkafka: login(devUser).Kcat(files.Authorities, ""),
	} {
		if err := connect.ReplacePrivate(name, text); err != nil {
			return err
		}
	}
	all, err := d.a.LoadProfiles()
	if err != nil {
		return err
	}
	options, err := d.a.PropertiesIn(files.Admin, true)
	if err != nil {
		return err
	}
	all.Profiles[devProfile] = connect.Profile{Brokers: brokers, Admin: d.brokers[0].Admin,
		Options: slices.DeleteFunc(options, func(o string) bool { return strings.HasPrefix(o, "bootstrap.servers=") })}
	return d.a.SaveProfiles(all)
}
