package login

import (
	"errors"
	"strings"
	"unicode/utf8"
)

// Bearer is a login by RFC 7628: the client has a token that somebody else has signed.
type Bearer struct {
	judge  func(token string) (Identity, error)
	who    Identity
	failed error
	over   bool
}

// NewBearer begins a login. judge says who a token is for; its errors are for the log.
func NewBearer(judge func(token string) (Identity, error)) *Bearer { return &Bearer{judge: judge} }

// separator stands between the parts of a message.
const separator = "\x01"

// Step implements Exchange. A refused token is answered with the reason as the protocol has it,
// and the client says that it has heard it before the login fails.
func (b *Bearer) Step(message []byte) (reply []byte, done bool, err error) {
	switch {
	case b.over:
		return nil, false, errOver
	case b.failed != nil:
		b.over = true
		return nil, false, b.Refused()
	}
	as, token, ok := readBearer(string(message))
	if !ok {
		b.over = true
		return nil, false, &RefusedError{Why: "the message is not one of OAUTHBEARER"}
	}
	if b.who, err = b.judge(token); err != nil {
		b.failed = err
		return []byte(`{"status":"invalid_token"}`), false, nil
	}
	b.over = true
	if name := strings.TrimPrefix(string(b.who.Principal), "User:"); as != "" && as != name {
		return nil, false, otherAuthorizationID(name)
	}
	return []byte{}, true, nil
}

// Refused is why the token does not count, once Step has found that out; nil: it may. Some clients hang
// up before they are told the end.
func (b *Bearer) Refused() *RefusedError {
	if b.failed == nil {
		return nil
	}
	return &RefusedError{Say: `{"status":"invalid_token"}`, Why: b.failed.Error()}
}

// Who implements Exchange.
func (b *Bearer) Who() Identity { return b.who }

// tokenOnly has the characters of a token.
const tokenOnly = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_."

// readBearer takes the message apart: n,a=NAME,^Aauth=Bearer TOKEN^AKEY=VALUE^A^A. Extensions
// mean nothing here.
func readBearer(message string) (as, token string, ok bool) {
	header, rest, found := strings.Cut(message, separator)
	if !found || !utf8.ValidString(message) || !strings.HasSuffix(rest, separator+separator) {
		return "", "", false
	}
	as, isGS2 := strings.CutPrefix(header, "n,")
	as, ended := strings.CutSuffix(as, ",")
	if !isGS2 || !ended || strings.Contains(as, ",") {
		return "", "", false
	}
	if as != "" {
		if as, found = strings.CutPrefix(as, "a="); !found {
			return "", "", false
		}
		as = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(as)
	}
	for pair := range strings.SplitSeq(rest, separator) {
		value, isAuth := strings.CutPrefix(pair, "auth=")
		if !isAuth {
			continue
		}
		scheme, text, _ := strings.Cut(value, " ")
		text = strings.TrimLeft(text, " ")
		if token != "" || !strings.EqualFold(scheme, "bearer") || text == "" || strings.Trim(text, tokenOnly) != "" {
			return "", "", false
		}
		token = text
	}
	return as, token, token != ""
}

// ErrUnknownKey says that a token is signed with a key that is not in the set. It may be new.
var ErrUnknownKey = errors.New("the key that signed the token is not in the key set")
