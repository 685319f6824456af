package security

import (
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/accessadmin"
	"holdfast/internal/ops/failure"
	"holdfast/internal/platform/env"
)

// PasswordSource says where to read a password: a file, stdin or a prompt. The zero value means that one is
// generated. A password is never an argument, because every user of the machine can read a process's arguments.
type PasswordSource struct {
	file  string
	stdin bool
	ask   bool
}

// Flags adds the flags that choose the source to cmd.
func (s *PasswordSource) Flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.file, "password-file", "", "read the password from a file; a line break at its end does not count")
	cmd.Flags().BoolVar(&s.stdin, "password-stdin", false, "read the password from standard input")
	cmd.Flags().BoolVar(&s.ask, "ask-password", false, "type the password on the terminal")
	cmd.MarkFlagsMutuallyExclusive("password-file", "password-stdin", "ask-password")
}

func (s *PasswordSource) isGiven() bool { return s.file != "" || s.stdin || s.ask }

// Password reads a password from s, or generates a random one if s names no source. The second result repeats the
// password only if it was generated, so that the caller can show it.
func (a *App) Password(s PasswordSource) (password, generated string, err error) {
	switch {
	case s.ask:
		password, err = a.typedPassword()
	case s.file != "":
		password, err = a.readPassword(s.file)
	case s.stdin:
		password, err = a.readPassword("-")
	default:
		random := make([]byte, 20)
		env.NewReal().Rand.Read(random)
		generated = strings.ToLower(base32.StdEncoding.EncodeToString(random))
		return generated, generated, nil
	}
	if err == nil {
		err = accessadmin.CheckPassword(password)
	}
	return password, "", err
}

func (a *App) readPassword(name string) (string, error) {
	b, err := a.Streams.ReadInput(name, accessadmin.PasswordMax+3)
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(b), "\n"), "\r"), nil
}

// typedPassword prompts twice for a password on the terminal, without echo. Ctrl-C and Ctrl-D cancel it.
func (a *App) typedPassword() (string, error) {
	f, ok := a.Streams.In.(*os.File)
	if !ok || !a.Streams.InTTY {
		return "", failure.Usagef("--ask-password needs a terminal; in a script, use --password-file or --password-stdin")
	}
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	defer func() { _ = term.Restore(int(f.Fd()), before) }()
	terminal := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{f, command.Verbatim(a.Streams.Err)}, "")
	first, err := terminal.ReadPassword("Password: ")
	if err == nil {
		var second string
		if second, err = terminal.ReadPassword("The same again: "); err == nil && first != second {
			return "", errors.New("the two passwords are different: nothing was changed")
		}
	}
	if errors.Is(err, io.EOF) {
		fmt.Fprint(command.Verbatim(a.Streams.Err), "\r\n") // End the line, because the cursor is still after the prompt.
		return "", errors.New("no password was given: nothing was changed")
	}
	return first, err
}
