package sso

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

const (
	// LoginTimeout is how long a user may take at the provider.
	LoginTimeout = 10 * time.Minute
	// ticketBytesMax keeps a sealed ticket below the 4,096 bytes that browsers store for one cookie.
	ticketBytesMax = 2000
)

// ticket describes a login that has begun. The browser keeps the ticket in a cookie. A ticket is authenticated but
// not encrypted, so the state, the nonce and the PKCE verifier are derived from Seed with the Client's key.
type ticket struct {
	Seed        string    `json:"seed"`
	Began       time.Time `json:"began"`
	RedirectURI string    `json:"redirect_uri"`
	Next        string    `json:"next"`
}

func (c *Client) newTicket(redirectURI, next string) ticket {
	var seed [16]byte
	c.o.Env.Rand.Read(seed[:])
	return ticket{Seed: base64.RawURLEncoding.EncodeToString(seed[:]), Began: c.o.Env.Clock.Now(), RedirectURI: redirectURI, Next: next}
}

// derive returns 43 URL-safe characters that only this Client can compute from `text`. Each purpose gives another
// result.
func (c *Client) derive(purpose, text string) string {
	mac := hmac.New(sha256.New, c.key[:])
	mac.Write([]byte(purpose + " " + text))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// seal encodes a ticket for a cookie. It drops a Next that would make the cookie too large.
func (c *Client) seal(t ticket) string {
	plain, _ := json.Marshal(t) // Marshaling strings and the current time cannot fail.
	if len(plain) > ticketBytesMax && t.Next != "" {
		t.Next = ""
		return c.seal(t)
	}
	text := base64.RawURLEncoding.EncodeToString(plain)
	return text + "." + c.derive("ticket", text)
}

// open returns the ticket in a result of seal.
func (c *Client) open(sealed string) (t ticket, err error) {
	if sealed == "" {
		return t, errNoTicket
	}
	text, mac, _ := strings.Cut(sealed, ".")
	plain, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || !isEqual(mac, c.derive("ticket", text)) {
		return t, errForeignTicket
	}
	err = json.Unmarshal(plain, &t)
	return t, err
}
