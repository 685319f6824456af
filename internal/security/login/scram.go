package login

import (
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"strings"
	"unicode/utf8"

	"github.com/xdg-go/scram"

	"holdfast/internal/security/credential"
)

// SCRAM is the server side of one SCRAM authentication (RFC 5802). Client and server prove to each other that they
// know the user's credential, without sending the password.
type SCRAM struct {
	users        Users
	conversation *scram.ServerConversation
	known        *credential.Credential // the user's credential, or nil if the user does not exist
	name         string
	step         int
	legacy       doubledNonce
}

func hashOf(m credential.Mechanism) func() hash.Hash {
	if m == credential.SCRAMSHA512 {
		return sha512.New
	}
	return sha256.New
}

// NewSCRAM starts a SCRAM authentication. The server nonce must be random, printable and free of commas.
func NewSCRAM(users Users, m credential.Mechanism, nonce string) *SCRAM {
	s := &SCRAM{users: users, legacy: doubledNonce{hash: hashOf(m), serverNonce: nonce}}
	server, err := scram.HashGeneratorFcn(hashOf(m)).NewServer(func(name string) (scram.StoredCredentials, error) {
		c := users.Credential(name, m)
		if s.known = c; c == nil {
			c = users.Decoy.credential(name, m)
		}
		s.legacy.keys = c
		return scram.StoredCredentials{KeyFactors: scram.KeyFactors{Salt: string(c.Salt), Iters: c.Iterations},
			StoredKey: c.StoredKey, ServerKey: c.ServerKey}, nil
	})
	if err != nil {
		panic("login: " + err.Error()) // The library's NewServer never returns an error.
	}
	s.conversation = server.WithNonceGenerator(func() string { return nonce }).NewConversation()
	return s
}

// Step implements Exchange. Errors from the SCRAM library are discarded, because they may quote parts of a proof.
func (s *SCRAM) Step(message []byte) (reply []byte, done bool, err error) {
	s.step++
	switch s.step {
	case 1:
		reply, err = s.first(string(message))
		return reply, false, err
	case 2:
		text := ""
		err := s.users.checkPassword(s.name, func() bool {
			var proved bool
			text, proved = s.final(string(message))
			return proved && s.known != nil
		})
		return []byte(text), err == nil, err
	}
	return nil, false, errFinished
}

func (s *SCRAM) first(message string) ([]byte, error) {
	if isDelegationToken(message) {
		return nil, &RefusedError{ClientMessage: "delegation tokens are not supported: log in with a user and a password",
			Why: "the client uses a delegation token, and these are not supported"}
	}
	text, err := s.conversation.Step(message)
	if name := s.conversation.Username(); err != nil || !utf8.ValidString(name) || name == "" || len(name) > userMax {
		return nil, &RefusedError{Why: "the first message is not one of SCRAM"}
	}
	s.name = s.conversation.Username()
	if as := s.conversation.AuthzID(); as != "" && as != s.name {
		return nil, otherAuthorizationID(s.name)
	}
	s.legacy.begin(message, text)
	return []byte(text), nil
}

// final verifies the proof in the client-final message, and returns the server-final message.
func (s *SCRAM) final(message string) (reply string, proved bool) {
	if proof, ok := s.legacy.proofIn(message); ok {
		return s.legacy.verify(proof)
	}
	reply, err := s.conversation.Step(message)
	return reply, err == nil && s.conversation.Valid()
}

// isDelegationToken reports whether a client-first message has the extension tokenauth=true, which marks the user
// name as a delegation token id (KIP-48).
func isDelegationToken(message string) bool {
	fields := strings.Split(message, ",")
	for _, f := range fields[min(len(fields), 4):] {
		if value, ok := strings.CutPrefix(f, "tokenauth="); ok && strings.EqualFold(value, "true") {
			return true
		}
	}
	return false
}

func otherAuthorizationID(name string) *RefusedError {
	return &RefusedError{User: name,
		ClientMessage: "Authentication failed: Client requested an authorization id that is different from username",
		Why:           "the client asked to act as another user than the one that logs in"}
}

// Identity implements Exchange.
func (s *SCRAM) Identity() Identity {
	return Identity{Principal: principalOf(s.name), Credential: s.known}
}

var _ Exchange = (*SCRAM)(nil)
