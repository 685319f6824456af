package awskeys

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
)

const (
	// FileLife is how long the keys of a file are used before it is read again.
	FileLife = time.Minute
	fileMax  = 1 << 20
)

// File follows a file that is replaced, as that of a Secret in Kubernetes is.
type File struct {
	Env env.Env
	// Setting is the one that names the file, for errors.
	Setting, Name string

	last atomic.Pointer[reading]
}

type reading struct {
	keys aws.Credentials
	at   time.Time
}

// Keys implements Source.
func (f *File) Keys(context.Context) (Keys, *Error) {
	if last := f.last.Load(); last != nil && f.Env.Clock.Since(last.at) < FileLife {
		return Keys{Credentials: last.keys}, nil
	}
	text, err := vfs.ReadFile(f.Env.FS, f.Name, fileMax)
	if err != nil {
		return Keys{}, &Error{Cause: Unreadable, Text: fmt.Sprintf("read %s: %v", f.Setting, err)}
	}
	found := parseKeys(string(text))
	if !found.HasKeys() {
		return Keys{}, &Error{Cause: Unreadable, Text: fmt.Sprintf("%s: %s needs the lines [default], aws_access_key_id=KEY and "+
			"aws_secret_access_key=SECRET", f.Setting, f.Name)}
	}
	f.last.Store(&reading{found, f.Env.Clock.Now()})
	return Keys{Credentials: found}, nil
}

// parseKeys takes only keys. The SDK's reader would follow the file to a role or a program.
func parseKeys(text string) aws.Credentials {
	values, profile := map[string]string{}, ""
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
		if name, is := strings.CutPrefix(line, "["); is {
			name, _, _ = strings.Cut(name, "]")
			profile = strings.TrimSpace(name)
		} else if name, value, is := strings.Cut(line, "="); is && profile == "default" {
			values[strings.ToLower(strings.TrimSpace(name))] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	return aws.Credentials{AccessKeyID: values["aws_access_key_id"], SecretAccessKey: values["aws_secret_access_key"],
		SessionToken: values["aws_session_token"]}
}
