package awskeys

import (
	"strings"
	"testing"
)

func FuzzParseKeys(f *testing.F) {
	f.Add("[default]\naws_access_key_id = a\naws_secret_access_key=\"b\"\n")
	f.Add("[\n=\n[default")
	f.Fuzz(func(t *testing.T, text string) {
		if keys := parseKeys(text); !strings.Contains(text, keys.SecretAccessKey) || strings.Contains(keys.AccessKeyID, "\n") {
			t.Errorf("got %+v", keys)
		}
		// Whatever precedes them, the last keys of the default profile must win, and other profiles must be
		// ignored.
		const last = "\n[ default ] # ours\r\nAWS_Access_Key_ID = id\naws_secret_access_key='se=cret' # new\n" +
			"aws_session_token=\"token\"\n" +
			"[other]\naws_access_key_id = other\n"
		if keys := parseKeys(text + last); keys.AccessKeyID != "id" || keys.SecretAccessKey != "se=cret" || keys.SessionToken != "token" {
			t.Errorf("after %q got %+v", text, keys)
		}
	})
}
