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
	// FileLife is how long the credentials from a file are cached before the file is read again.
	FileLife = time.Minute
	fileMax  = 1 << 20
)

// File is a Source that periodically rereads an AWS credentials file, so the file may be replaced, as a mounted
// Kubernetes Secret is.
type File struct {
	Env env.Env
	// Name is the path of the file. Setting is the name of the setting that gave the path, for error messages.
	Setting, Name string

	last atomic.Pointer[cachedKeys]
}

type cachedKeys struct {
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
	f.last.Store(&cachedKeys{found, f.Env.Clock.Now()})
	return Keys{Credentials: found}, nil
}

// parseKeys extracts the static credentials of the default profile from a credentials file. The SDK's parser is not
// used, because it would also assume a role or run a program named in the file.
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
