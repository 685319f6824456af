package connect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
)

// connectFor connects to the cluster for cmd, and uses the broker secret as the command has declared.
func (a *App) connectFor(ctx context.Context, cmd *cobra.Command, c ops.ClientConfig) (*kadm.Client, error) {
	// If a broker has rejected the secret, keep that error: each further attempt would count as a failed login.
	if _, refused := errors.AsType[*ops.BrokerError](a.operatorErr); !refused {
		a.operatorErr = nil // Clear the error of an earlier attempt, when the broker may still have been starting.
	}
	use := SecretUseOf(cmd)
	if use == SecretFirst && !c.Security.UsesSASL() {
		adm, err := a.ConnectAsOperator(ctx, c)
		if err == nil {
			return adm, nil
		}
		a.operatorErr = err
	}
	adm, plainErr := a.connect(ctx, c, use == SecretIfDeniedOrClosed)
	barred := IsAccessError(plainErr)
	if barred && a.operatorErr != nil {
		return nil, a.addSecretHint(plainErr)
	}
	mayTry := (use == SecretIfDenied || use == SecretIfDeniedOrClosed) && !c.Security.UsesSASL() && a.operatorErr == nil
	if !mayTry || plainErr != nil && !barred || plainErr == nil && mayDescribeConfigs(ctx, adm) {
		return adm, plainErr
	}
	operator, err := a.ConnectAsOperator(ctx, c)
	if err != nil {
		a.operatorErr = err
		if plainErr != nil {
			return nil, a.addSecretHint(plainErr)
		}
		return adm, nil
	}
	if adm != nil {
		adm.Close()
	}
	return operator, nil
}

// connectAtLimit connects with the broker secret after a normal connection has failed with `closed`. It returns nil
// unless the brokers closed that connection and a broker on this machine accepts the secret.
func (a *App) connectAtLimit(ctx context.Context, c ops.ClientConfig, closed error) *kadm.Client {
	if a.operatorErr != nil || !vnet.IsReset(closed) && !errors.Is(closed, io.EOF) {
		return nil
	}
	adm, err := a.ConnectAsOperator(ctx, c)
	if _, rejected := errors.AsType[*ops.BrokerError](err); rejected {
		a.operatorErr = err // Each further attempt would count as a failed login.
	}
	return adm
}

// SecretLoginWasReset reports whether the local broker reset the connection during the last login with the secret, as it does
// while it starts.
func (a *App) SecretLoginWasReset() bool { return vnet.IsReset(a.operatorErr) }

// mayDescribeConfigs reports whether the client is authorized to describe broker configs. A timeout counts as
// authorized.
func mayDescribeConfigs(ctx context.Context, adm *kadm.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, ops.ProbeMax)
	defer cancel()
	all, err := adm.DescribeBrokerConfigs(ctx)
	if err == nil && len(all) > 0 {
		err = all[0].Err
	}
	return !errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// explainOperator adds to a cluster authorization error the reason why the broker secret could not be used instead.
func (a *App) explainOperator(err error) error {
	if a.operatorErr == nil || !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	return a.addSecretHint(err)
}

func (a *App) addSecretHint(err error) error {
	if a.SecretLoginWasReset() && IsAccessError(err) {
		return failure.WithFix(fmt.Errorf("the login with the broker secret has failed: %w", a.operatorErr),
			"A broker resets this login until it has joined its cluster. Its log (`journalctl -u holdfast`) says what it waits for.\n"+
				"If the port is forwarded to a broker elsewhere, log in with -F FILE.")
	}
	login := "Log in as an administrator, or"
	if f, ok := errors.AsType[*failure.Failure](err); ok && f.Fix != "" {
		login, err = f.Fix+"\nOr", f.Err
	}
	otherFile := ""
	if _, refused := errors.AsType[*ops.BrokerError](a.operatorErr); refused {
		otherFile = "\n-X broker.secret.file=FILE or HOLDFAST_BROKER_SECRET_FILE names the file that the broker uses."
	}
	return failure.WithFix(err, "%s run the command on a broker's machine as somebody who can read the\nbroker's secret. "+
		"The login with the secret has failed: %v.%s", login, a.operatorErr, otherFile)
}

// ConnectAsOperator connects with the broker secret, and only to brokers on this machine. The local broker forwards
// requests to the other brokers.
func (a *App) ConnectAsOperator(ctx context.Context, c ops.ClientConfig) (*kadm.Client, error) {
	secrets, err := a.BrokerSecrets(c)
	if err != nil {
		return nil, err
	}
	ops.Secured{}.AwaitLookups(ctx, c.Brokers...)
	way := localDialer{}
	if err = way.find(ctx, c.Brokers, secrets); err != nil {
		return nil, err
	}
	c.Brokers, c.Secured = []string{way.broker}, ops.Secured{}
	cl, err := kgo.NewClient(append(c.Options(), kgo.RequestRetries(5), kgo.RetryTimeout(ops.RequestTimeout), kgo.Dialer(way.dial))...)
	if err != nil {
		return nil, err
	}
	a.Client, a.Target, a.Secret = cl, c.Target(), way.secret
	return kadm.NewClient(cl), nil
}

// serviceSecret is the path of the broker secret in Holdfast's operating system packages.
const serviceSecret = "/etc/holdfast/broker.secret"

// BrokerSecrets returns the candidates for the secret of this machine's brokers: the explicitly configured secret,
// or else every default secret file that this user can read.
func (a *App) BrokerSecrets(c ops.ClientConfig) (list []auth.Secret, err error) {
	named := c.SecretFile
	if named == "" {
		named = a.Streams.Getenv("HOLDFAST_BROKER_SECRET_FILE")
	}
	if named != "" {
		secret, err := a.readSecret(named)
		return []auth.Secret{secret}, err
	}
	if text := a.Streams.Getenv(config.SecretVariable); text != "" {
		secret, err := auth.ParseSecret(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", config.SecretVariable, err)
		}
		return []auth.Secret{secret}, nil
	}
	err = errors.New("no place is known where this user has a secret")
	for _, name := range []string{config.ImageSecret, a.UserSecret(""), serviceSecret} {
		var secret auth.Secret
		if name == "" {
			continue
		}
		if secret, err = a.readSecret(name); err == nil {
			list = append(list, secret)
		}
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%w; -X broker.secret.file=FILE names the file that the broker uses", err)
	}
	return list, nil
}

func (a *App) readSecret(name string) (auth.Secret, error) {
	const most = 8 << 10
	b, err := a.Streams.ReadInput(name, most)
	if err != nil {
		return auth.Secret{}, fmt.Errorf("read the broker's secret: %w", err)
	}
	secret, err := auth.ParseSecret(string(b))
	if err != nil {
		return auth.Secret{}, fmt.Errorf("%s: %w", name, err)
	}
	return secret, nil
}

// localDialer connects only to brokers on this machine, and authenticates with the broker secret before any other
// request. It therefore needs no TLS, so that even an expired certificate cannot lock out an operator.
type localDialer struct {
	secret auth.Secret
	broker string // broker is the local broker that is dialled in place of remote ones.
}

// find looks among `brokers` for one on this machine that accepts one of the secrets, and stores both in w.
func (w *localDialer) find(ctx context.Context, brokers []string, secrets []auth.Secret) error {
	err := errNotLocal
	for _, broker := range brokers {
		for _, secret := range secrets {
			found := localDialer{secret, broker}
			conn, failed := found.dial(ctx, "tcp", broker)
			if failed == nil {
				*w = found
				return conn.Close()
			}
			// Keep a local broker's refusal or reset, which says more than the failures at the other addresses.
			if _, refused := errors.AsType[*ops.BrokerError](err); !refused && !vnet.IsReset(err) {
				err = failed
			}
			if _, answers := errors.AsType[*ops.BrokerError](failed); !answers {
				break // The broker did not reject the secret, so trying another secret would not help.
			}
		}
	}
	return err
}

var errNotLocal = errors.New("the broker does not run on this machine")

// localDialTimeout is how long connecting to a broker on the same machine may take.
const localDialTimeout = 500 * time.Millisecond

func (w *localDialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	near, cancel := context.WithTimeout(ctx, localDialTimeout)
	defer cancel()
	if address == w.broker {
		near = ctx
	}
	conn, err := ops.Secured{}.Dial(near, network, address)
	if err == nil && !ops.ConnectionOf(conn).IsLocal() {
		_ = conn.Close()
		err = errNotLocal
	}
	if err != nil && address != w.broker {
		conn, err = ops.Secured{}.Dial(ctx, network, w.broker)
	}
	if err != nil {
		return nil, err
	}
	if err := w.login(conn); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return conn, nil
}

// login authenticates conn with the broker secret, as the client side of the SASL mechanism auth.OperatorMechanism.
func (w *localDialer) login(conn net.Conn) error {
	if err := conn.SetDeadline(clock.Real{}.Now().Add(ops.TimeoutOverhead)); err != nil {
		return err
	}
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, auth.OperatorMechanism
	agreed, err := Exchange[*kmsg.SASLHandshakeResponse](conn, hello)
	if err == nil {
		err = kerr.ErrorForCode(agreed.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("no login with the broker's secret: %w", err)
	}
	var nonce auth.Nonce
	env.NewReal().Rand.Read(nonce[:])
	own := ops.ConnectionOf(conn)
	c := auth.NewOperatorClient(w.secret, nonce, func(seen auth.Connection) bool { return seen == own })
	for message, done := c.Hello(), false; !done; {
		q := kmsg.NewPtrSASLAuthenticateRequest()
		q.Version, q.SASLAuthBytes = 1, message
		p, err := Exchange[*kmsg.SASLAuthenticateResponse](conn, q)
		if err != nil {
			return err
		}
		if code := kerr.ErrorForCode(p.ErrorCode); code != nil {
			return &ops.BrokerError{Err: code, Message: display.Deref(p.ErrorMessage)}
		}
		if message, done, err = c.Step(p.SASLAuthBytes); err != nil {
			return err
		}
	}
	return conn.SetDeadline(time.Time{})
}

// Exchange sends one Kafka request on conn and reads the response, which must not exceed 4 KiB.
func Exchange[P kmsg.Response](conn net.Conn, q kmsg.Request) (p P, err error) {
	const most = 4 << 10
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("holdfast")).AppendRequest(nil, q, 0)); err != nil {
		return p, err
	}
	body, err := wire.ReadResponseBody(conn, kafka.APIKey(q.Key()), q.GetVersion(), most)
	if err != nil {
		return p, err
	}
	p = q.ResponseKind().(P)
	return p, p.ReadFrom(body)
}

// UserSecret returns the path of the broker secret that this user's local brokers share, next to the profiles file.
// It returns "" if there is no such directory, or if the file would have to be created inside dataDir, as for a
// service account whose home is the data directory.
func (a *App) UserSecret(dataDir string) string {
	profiles, err := a.profileFile()
	if err != nil {
		return ""
	}
	secret := filepath.Join(filepath.Dir(profiles), "broker.secret")
	if isBelow(secret, dataDir) {
		if _, err := os.Stat(secret); errors.Is(err, fs.ErrNotExist) {
			return ""
		}
	}
	return secret
}

// isBelow reports whether the path `name`, which need not exist, lies inside `dir`, even if reached through a
// symbolic link.
func isBelow(name, dir string) bool {
	want, err := os.Stat(dir)
	for at := filepath.Dir(name); ; at = filepath.Dir(at) {
		if at == dir {
			return true
		}
		if info, errAt := os.Stat(at); err == nil && errAt == nil && os.SameFile(info, want) {
			return true
		}
		if at == filepath.Dir(at) {
			return false
		}
	}
}
