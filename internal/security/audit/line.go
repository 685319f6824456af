package audit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// textMax bounds each text of a line, in bytes. clientMax does so for client ids, which anybody
// may choose without a login.
const (
	textMax   = 1000
	clientMax = 200
)

// What lines are about, and the results that have no error code.
const (
	eventAccess = "access"
	eventLogin  = "login"
	eventChange = "change"
	eventLost   = "lost"

	resultRefused = "refused"
	resultFailed  = "failed"
	resultDone    = "done"
)

// line is one line of the log. Without time and counts it tells refusals apart.
type line struct {
	Time      string `json:"time"`
	Event     string `json:"event"`
	Result    string `json:"result,omitempty"`
	Principal string `json:"principal,omitempty"`
	Host      string `json:"host,omitempty"`
	Listener  string `json:"listener,omitempty"`
	ClientID  string `json:"client_id,omitempty"`
	Operation string `json:"operation,omitempty"`
	Resource  string `json:"resource,omitempty"`
	Name      string `json:"name,omitempty"`
	Mechanism string `json:"mechanism,omitempty"`
	Reason    string `json:"reason,omitempty"`
	Detail    string `json:"detail,omitempty"`
	Count     int64  `json:"count,omitempty"` // how often it happened since the last such line
}

func lineOf(event, result string, c Caller) line {
	return line{Event: event, Result: result, Principal: clip(string(c.Principal)), Host: clip(address(c.Host)),
		Listener: clip(c.Listener), ClientID: clipTo(clientMax, c.ClientID)}
}

// address is a host without its port, which is another one for each connection.
func address(host string) string {
	if at, err := netip.ParseAddrPort(host); err == nil {
		return at.Addr().Unmap().String()
	}
	return host
}

// clip bounds a stranger's text. It is a copy, so that nothing larger stays in memory.
func clip(text string) string { return clipTo(textMax, text) }

func clipTo(limit int, text string) string {
	if len(text) <= limit {
		return strings.Clone(text)
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// IsChange reports whether a line of the log tells of a change.
func IsChange(text []byte) bool {
	const begins = `{"time":"2006-01-02T15:04:05.000Z",`
	return len(text) > len(begins) && bytes.HasPrefix(text[len(begins):], []byte(`"event":"`+eventChange+`"`))
}

// append adds the line to the text of a log.
func (l line) append(dst []byte, now time.Time) []byte {
	l.Time = now.UTC().Format("2006-01-02T15:04:05.000Z")
	text, err := json.Marshal(l)
	if err != nil {
		return dst // texts and numbers always have a form
	}
	for rest := text; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if r < utf8.RuneSelf && r != 0x7f || unicode.IsPrint(r) {
			dst = append(dst, rest[:size]...)
		} else if high, low := utf16.EncodeRune(r); high != unicode.ReplacementChar {
			dst = fmt.Appendf(dst, `\u%04x\u%04x`, high, low)
		} else {
			dst = fmt.Appendf(dst, `\u%04x`, r)
		}
		rest = rest[size:]
	}
	return append(dst, '\n')
}
