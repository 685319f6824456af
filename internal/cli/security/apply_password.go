package security

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/platform/vfs"
)

// passwordOrigin is the source of a user's password, as named in a `user apply` file. It is read only when the
// password is to be set, so that changing ACLs needs no access to passwords. Errors never show a password.
type passwordOrigin interface {
	// read returns the password. isNew is true if the user has none yet. It returns errNoPassword if no password is
	// provided and none is required.
	read(from passwordStore, isNew bool) (foundPassword, error)
}

var errNoPassword = errors.New("no password is given")

type foundPassword struct {
	text   string
	saveTo string // saveTo is the file in which to save a generated password, or "".
}

// passwordStore holds the places that passwords are read from: the environment and files, Kubernetes Secrets, and
// the --secrets directory.
type passwordStore struct {
	app     *App
	secrets map[string][]*command.Node
	dir     string // the directory given by --secrets
}

// fieldPassword is a password given by the field `password`, `password_file` or `password_env`.
type fieldPassword struct{ field *command.Node }

func (p fieldPassword) read(from passwordStore, _ bool) (found foundPassword, err error) {
	switch value := p.field.Text; p.field.Key {
	case "password_env":
		if found.text = from.app.Streams.Getenv(value); found.text == "" {
			// The variable's name is not shown, because a shell may have expanded it to the password.
			return found, p.field.Errorf("password_env: the variable is not set, or empty")
		}
	case "password_file":
		if !filepath.IsAbs(value) {
			value = filepath.Dir(p.field.File) + string(filepath.Separator) + value
		}
		found.text, err = from.file(value)
	default:
		found.text, err = value, checkFilled(value)
	}
	return checked(found, err, p.field)
}

func checked(found foundPassword, err error, at *command.Node) (foundPassword, error) {
	if err == nil {
		err = accessadmin.CheckPassword(found.text)
	}
	if err != nil {
		return foundPassword{}, at.Errorf("%v", err)
	}
	return found, nil
}

// checkFilled rejects an unexpanded placeholder such as ${PASSWORD}, which would otherwise become a password known
// to every reader of the file.
func checkFilled(password string) error {
	if strings.HasSuffix(password, "}") && (strings.HasPrefix(password, "${") || strings.HasPrefix(password, "{{")) {
		return errors.New("the password is a placeholder that nothing has filled; password_env names a variable")
	}
	return nil
}

// file reads a password file without its final line break. It also accepts the encodings and line ends of Windows
// editors.
func (s passwordStore) file(name string) (string, error) {
	text, err := s.app.Streams.ReadText(name, 4*accessadmin.PasswordMax)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	return strings.TrimSuffix(string(text), "\n"), nil
}

// secretPassword is a password stored under a key of a Kubernetes Secret.
type secretPassword struct {
	at                   *command.Node
	namespace, name, key string
	mayGenerate          bool
}

func (p secretPassword) read(from passwordStore, isNew bool) (found foundPassword, err error) {
	secrets := slices.DeleteFunc(slices.Clone(from.secrets[p.name]), func(secret *command.Node) bool {
		namespace := secret.TextAt("metadata", "namespace")
		return namespace != "" && p.namespace != "" && namespace != p.namespace
	})
	switch {
	case len(secrets) > 1:
		return found, secrets[1].Errorf("Secret %q is listed twice", p.name)
	case len(secrets) == 1:
		found.text, err = p.valueIn(secrets[0])
		return checked(found, err, secrets[0])
	case !isFileName(p.name) || !isFileName(p.key):
		return found, p.at.Errorf("%q and %q are not the name and a key of a Secret", p.name, p.key)
	}
	file := filepath.Join(from.dir, p.name, p.key)
	if from.dir != "" {
		if found.text, err = from.file(file); !errors.Is(err, fs.ErrNotExist) {
			return checked(found, err, p.at)
		}
	}
	switch {
	case p.mayGenerate && !isNew:
		return found, errNoPassword
	case p.mayGenerate && from.dir != "":
		found.text, _, err = from.app.Password(PasswordSource{})
		found.saveTo = file
		return found, err
	case p.mayGenerate:
		return found, p.at.Errorf("the new user has no password: add Strimzi's Secret %q with another -f, "+
			"or use --secrets DIR, where a random one is then written", p.name)
	}
	return found, p.at.Errorf("the password is in Secret %q, which is missing: add it with another -f, "+
		"or use --secrets DIR with the file %q in it", p.name, filepath.Join(p.name, p.key))
}

func isFileName(name string) bool {
	return filepath.IsLocal(name) && filepath.Base(name) == name && name != "."
}

func (p secretPassword) valueIn(secret *command.Node) (string, error) {
	if plain := secret.Get("stringData", p.key); plain != nil {
		return plain.Text, checkFilled(plain.Text)
	}
	encoded := secret.Get("data", p.key)
	if encoded == nil {
		return "", fmt.Errorf("the Secret %q has no key %q", p.name, p.key)
	}
	password, err := base64.StdEncoding.DecodeString(encoded.Text)
	if err != nil {
		return "", fmt.Errorf("key %q of the Secret is not base64; plain text belongs below stringData", p.key)
	}
	return string(password), nil
}

// save writes a generated password to its file and fsyncs it. This must happen before a broker gets the password,
// which cannot be recovered afterwards.
func (p foundPassword) save() error {
	if p.saveTo == "" {
		return nil
	}
	dir := filepath.Dir(p.saveTo)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(p.saveTo, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(p.text)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(p.saveTo))
	}
	return errors.Join(vfs.OS{}.SyncDir(dir), vfs.OS{}.SyncDir(filepath.Dir(dir)))
}
