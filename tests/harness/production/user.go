package production

import (
	"context"
	"crypto/tls"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/tests/harness/rig"
)

// User is a SCRAM user of a cluster.
type User struct {
	Name, Password string

	trust *tls.Config
	c     *Cluster
}

// Format is the kind of client that a properties file is for.
type Format string

// Each user has a properties file in each of these formats. The holdfast command reads both.
const (
	Java       Format = "java"
	Librdkafka Format = "librdkafka"
)

// Franz returns the user's TLS and SASL options for franz-go.
func (u User) Franz() []kgo.Opt {
	return []kgo.Opt{kgo.DialTLSConfig(u.trust.Clone()), kgo.SASL(scram.Auth{User: u.Name, Pass: u.Password}.AsSha512Mechanism())}
}

// NewClient returns a client that logs in as the user, and is closed when the test ends.
func (u User) NewClient() *kgo.Client {
	cl, err := kgo.NewClient(append(u.Franz(), kgo.SeedBrokers(strings.Split(u.c.Addr(), ",")...), kgo.MetadataMinAge(time.Second/10))...)
	must(u.c.t, err)
	u.c.t.Cleanup(cl.Close)
	return cl
}

// Properties returns the path of a client configuration with the brokers' addresses and the user's login.
func (u User) Properties(f Format) string { return u.c.path(u.fileName(f)) }

func (u User) fileName(f Format) string { return fmt.Sprintf("%s.%s.properties", u.Name, f) }

func (u User) writeProperties() {
	authority := u.c.path(authorityFile)
	common := "bootstrap.servers=" + u.c.Addr() + "\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512"
	u.c.writeFile(u.fileName(Librdkafka), common, "sasl.username="+u.Name, "sasl.password="+u.Password, "ssl.ca.location="+authority)
	u.c.writeFile(u.fileName(Java), common, "ssl.truststore.type=PEM", "ssl.truststore.location="+authority,
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;",
			u.Name, u.Password))
}

// Command returns a holdfast command that logs in as the user.
func (u User) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, rig.Binary(u.c.t), args...)
	cmd.Env = append(u.environment(), "HOME="+u.c.dir)
	return cmd
}

// Try runs a holdfast command as the user, with `input` as standard input, and returns all that it prints.
func (u User) Try(input string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(u.c.t.Context(), waitTimeout)
	defer cancel()
	cmd := u.Command(ctx, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("holdfast %s, as %s: %w\n%s", strings.Join(args, " "), u.Name, err, out)
	}
	return string(out), err
}

// Do is like Try without input, and fails the test if the command fails.
func (u User) Do(args ...string) string {
	u.c.t.Helper()
	out, err := u.Try("", args...)
	must(u.c.t, err)
	return out
}

func (u User) environment() []string {
	return []string{"HOLDFAST_BROKERS=" + u.c.Addr(), "HOLDFAST_COMMAND_CONFIG=" + u.Properties(Librdkafka)}
}
