package controller_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func password(user string, m meta.Mechanism) controller.NewCredential {
	size := 32
	if m == meta.SCRAMSHA512 {
		size = 64
	}
	return controller.NewCredential{User: user, Mechanism: m, Iterations: 4096, Salt: []byte("grains of salt"),
		StoredKey: bytes.Repeat([]byte("s"), size), ServerKey: bytes.Repeat([]byte("k"), size)}
}

func TestAlterCredentials_EachUserByHimself(t *testing.T) {
	const sha256, sha512 = meta.SCRAMSHA256, meta.SCRAMSHA512
	with := func(change func(*controller.NewCredential)) controller.NewCredential {
		c := password("new", sha256)
		change(&c)
		return c
	}
	set := func(list ...controller.NewCredential) controller.AlterCredentials {
		return controller.AlterCredentials{Set: list}
	}
	remove := func(list ...controller.CredentialRef) controller.AlterCredentials {
		return controller.AlterCredentials{Delete: list}
	}
	both := func(x, y controller.AlterCredentials) controller.AlterCredentials {
		return controller.AlterCredentials{Set: x.Set, Delete: y.Delete}
	}
	type ref = controller.CredentialRef
	const bad, twice, unknown = kafka.ErrUnacceptableCredential, kafka.ErrDuplicateResource, kafka.ErrUnsupportedSaslMechanism
	for name, c := range map[string]struct {
		command controller.AlterCredentials
		code    kafka.ErrorCode // the result for the command's first user
		left    string          // users with a credential afterwards, once per mechanism
	}{
		"new":                  {set(password("new", sha256)), 0, "a a b new"},
		"both mechanisms":      {set(password("new", sha256), password("new", sha512)), 0, "a a b new new"},
		"again":                {set(password("a", sha256)), 0, "a a b"},
		"any printable name":   {set(password("=,\" ü", sha256)), 0, "=,\" ü a a b"},
		"twice":                {set(password("new", sha256), password("new", sha256), password("c", sha256)), twice, "a a b c"},
		"one is bad":           {set(password("new", sha512), with(func(c *controller.NewCredential) { c.Iterations = 1 })), bad, "a a b"},
		"too many iterations":  {set(with(func(c *controller.NewCredential) { c.Iterations = 16385 })), bad, "a a b"},
		"no salt":              {set(with(func(c *controller.NewCredential) { c.Salt = nil })), bad, "a a b"},
		"long salt":            {set(with(func(c *controller.NewCredential) { c.Salt = make([]byte, 1025) })), bad, "a a b"},
		"key of the other one": {set(with(func(c *controller.NewCredential) { c.Mechanism = sha512 })), bad, "a a b"},
		"no such mechanism":    {set(with(func(c *controller.NewCredential) { c.Mechanism = 3 })), unknown, "a a b"},
		"no name":              {set(password("", sha256)), bad, "a a b"},
		"a line break":         {set(password("a\nb", sha256)), bad, "a a b"},
		"a long name":          {set(password(strings.Repeat("n", 256), sha256)), bad, "a a b"},
		"nobody":               {set(password("ANONYMOUS", sha256)), bad, "a a b"},
		"delete":               {remove(ref{"a", sha256}), 0, "a b"},
		"delete both":          {remove(ref{"a", sha256}, ref{"a", sha512}), 0, "b"},
		"delete one of none":   {remove(ref{"b", sha256}, ref{"b", sha512}), kafka.ErrResourceNotFound, "a a b"},
		"delete nobody":        {remove(ref{"nobody", sha256}), kafka.ErrResourceNotFound, "a a b"},
		"change for the other": {both(set(password("b", sha512)), remove(ref{"b", sha256})), 0, "a a b"},
		"set and delete":       {both(set(password("b", sha256)), remove(ref{"b", sha256})), twice, "a a b"},
	} {
		w := newWorld(t, 1)
		w.mustDo(set(password("a", sha256), password("a", sha512), password("b", sha256)))
		reply, err := w.do(c.command)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if got := reply.Users[0]; got.Code != c.code || (got.Message == "") != (c.code == kafka.ErrNone) {
			t.Errorf("%s: %s %q, want %s", name, got.Code, got.Message, c.code)
		}
		var left []string
		for _, x := range w.image.Credentials() {
			left = append(left, x.User)
		}
		if got := strings.Join(left, " "); got != c.left {
			t.Errorf("%s: %q has passwords, want %q", name, got, c.left)
		}
	}
}

func TestAlterCredentials_Bounds(t *testing.T) {
	w := newWorld(t, 1)
	var many controller.AlterCredentials
	for n := range controller.CredentialStep + 1 {
		many.Set = append(many.Set, password(fmt.Sprint(n), meta.SCRAMSHA256))
	}
	if _, err := w.do(many); err == nil || !strings.Contains(err.Error(), "at most") {
		t.Errorf("%d at once: %v", len(many.Set), err)
	}
}

// Formatting a command, the metadata image or a decoding error never reveals a SCRAM salt or key.
func TestAlterCredentials_NoKeyIsShown(t *testing.T) {
	c := password("alice", meta.SCRAMSHA256)
	command := controller.AlterCredentials{Set: []controller.NewCredential{c}}
	var all bytes.Buffer
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x", "%q", "%d"} {
		fmt.Fprintf(&all, verb+"\n", command)
		fmt.Fprintf(&all, verb+"\n", &command)
		fmt.Fprintf(&all, verb+"\n", c)
	}
	slog.New(slog.NewTextHandler(&all, nil)).Info("", "command", command)
	w := newWorld(t, 1)
	w.mustDo(command)
	fmt.Fprintln(&all, w.image)
	encoded, err := controller.EncodeCommand(command)
	if err != nil {
		t.Fatal(err)
	}
	for i := range encoded { // corrupt each byte in turn
		b := bytes.Clone(encoded)
		b[i] = '*'
		_, err := controller.DecodeCommand(b)
		fmt.Fprintln(&all, err)
	}
	for _, secret := range [][]byte{c.Salt, c.StoredKey, c.ServerKey} {
		for _, form := range []string{string(secret[:8]), fmt.Sprintf("%x", secret[:8]), fmt.Sprintf("%X", secret[:8]),
			base64.StdEncoding.EncodeToString(secret)[:8], fmt.Sprint(secret[:4])[1:10]} {
			if at := strings.Index(all.String(), form); at >= 0 {
				t.Errorf("%q is shown: %s", form, all.String()[max(0, at-100):at+20])
			}
		}
	}
}
