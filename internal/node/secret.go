package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/auth"
)

const (
	secretMax  = 8 << 10 // bytes of a secret's file that are believed
	secretWait = 10 * time.Second
	secretLook = 5 * time.Millisecond
	// secretEvery is how often one looks whether the file has changed.
	secretEvery = 5 * time.Second
)

// secretNow is what brokers know each other by at this moment.
func (n *Node) secretNow() auth.Secret { return *n.secret.Load() }

// loadSecret finds what brokers know each other by.
func (n *Node) loadSecret(ctx context.Context) error {
	secret, file, err := n.findSecret(ctx)
	n.secret.Store(&secret)
	n.secretFile = file
	return err
}

// findSecret also says which file it is in. Without addresses of others, a broker that has
// none serves clients only.
func (n *Node) findSecret(ctx context.Context) (secret auth.Secret, file string, err error) {
	if !n.o.Secret.IsZero() {
		return n.o.Secret, "", nil
	}
	c := n.o.Config
	if c.Container.Secret != "" {
		if secret, err = auth.ParseSecret(c.Container.Secret); err != nil {
			err = fmt.Errorf("%s: %w", config.SecretVariable, err)
		}
		return secret, "", err
	}
	several := len(c.Bootstrap) > 0
	if file = c.SecretFile; file != "" {
		secret, err = n.readSecret(file)
		return secret, file, err
	}
	file = n.o.UserSecret
	loopback := true
	for _, l := range c.Listeners {
		loopback = loopback && l.Bind.Loopback()
	}
	err = fs.ErrNotExist
	switch {
	case file == "":
	case loopback, file == config.ImageSecret && !several:
		secret, err = n.sharedSecret(ctx, file)
	default: // not made here: each machine would make its own
		secret, err = n.readSecret(file)
	}
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case err == nil, missing && !several:
		return secret, file, nil
	case missing && file != "":
		return secret, "", fmt.Errorf("brokers need a shared secret, and there is none: create one with `openssl rand -hex 32`, and copy "+
			"it to %s on each machine, or to a file that broker.secret.file names; chmod 600 it", file)
	case missing:
		return secret, "", errors.New("brokers need a shared secret, and there is no default file for it: create one with " +
			"`openssl rand -hex 32`, and set broker.secret.file to its path")
	case several:
		return secret, "", err
	}
	n.o.Log.Warn("no other broker can join this one, because there is no shared secret", "error", err)
	return auth.Secret{}, file, nil
}

// watchSecret takes over what is written to the file, so that the secret can be changed while
// the cluster runs. Connections that exist stay.
func (n *Node) watchSecret(ctx context.Context) {
	if n.secretFile == "" {
		return
	}
	said := ""
	for clock.Wait(ctx, n.o.Env.Clock, secretEvery, nil) {
		secret, err := n.readSecret(n.secretFile)
		switch {
		case errors.Is(err, fs.ErrNotExist) && n.secretNow().IsZero(): // there never was one
		case err != nil:
			if said != err.Error() {
				n.o.Log.Warn("the broker secret cannot be read; the one before stays in use", "error", err)
			}
			said = err.Error()
			n.proof.recordFileRead(err)
			continue
		case !secret.Equal(n.secretNow()):
			n.secret.Store(&secret)
			n.proof.changed()
			n.o.Log.Info("the broker secret was changed", "file", n.secretFile, "accepted", len(secret.Accepted()))
		}
		said = ""
		n.proof.recordFileRead(nil)
	}
}

func (n *Node) readSecret(name string) (auth.Secret, error) {
	info, err := n.o.Env.FS.Stat(name)
	if err != nil {
		return auth.Secret{}, fmt.Errorf("read the broker secret: %w", err)
	}
	if info.Shared && (n.o.OnlyOurs == nil || !n.o.OnlyOurs(name)) {
		return auth.Secret{}, fmt.Errorf("the broker secret %s can be read by other users: chmod 600 it, or chmod 440 if root owns it and this process is in its group", name)
	}
	b, err := vfs.ReadFile(n.o.Env.FS, name, secretMax)
	if err != nil {
		return auth.Secret{}, fmt.Errorf("read the broker secret: %w", err)
	}
	secret, err := auth.ParseSecret(string(b))
	if err != nil {
		return auth.Secret{}, fmt.Errorf("broker secret %s: %w", name, err)
	}
	return secret, nil
}

// sharedSecret reads the secret of this user's brokers. The first broker draws it,
// under a lock, because several may start at once.
func (n *Node) sharedSecret(ctx context.Context, name string) (auth.Secret, error) {
	fsys, began := n.o.Env.FS, n.o.Env.Clock.Now()
	for {
		secret, err := n.readSecret(name)
		if err == nil || !errors.Is(err, fs.ErrNotExist) {
			return secret, err
		}
		if err := fsys.MkdirAll(path.Dir(name)); err != nil {
			return auth.Secret{}, fmt.Errorf("create the directory for the broker secret: %w", err)
		}
		lock, err := fsys.Lock(name + ".lock")
		if err == nil {
			secret, err := n.drawSecret(name)
			return secret, errors.Join(err, lock.Close())
		}
		if !errors.Is(err, vfs.ErrLocked) || n.o.Env.Clock.Since(began) > secretWait || ctx.Err() != nil {
			return auth.Secret{}, fmt.Errorf("create the broker secret: %w", err)
		}
		n.o.Env.Clock.Sleep(secretLook)
	}
}

// operator begins the login of somebody who can read the secret.
func (n *Node) operator(listener string, at auth.Connection) *auth.OperatorServer {
	var nonce auth.Nonce
	n.o.Env.Rand.Read(nonce[:])
	return auth.NewOperatorServer(n.secretNow(), n.identity().Cluster, listener, at, nonce)
}

func (n *Node) drawSecret(name string) (auth.Secret, error) {
	if secret, err := n.readSecret(name); err == nil || !errors.Is(err, fs.ErrNotExist) {
		return secret, err // another broker was faster
	}
	secret := auth.NewSecret(n.o.Env.Rand)
	if err := vfs.WritePrivateFile(n.o.Env.FS, name, []byte(secret.Text())); err != nil {
		return auth.Secret{}, fmt.Errorf("create the broker secret: %w", err)
	}
	return secret, nil
}
