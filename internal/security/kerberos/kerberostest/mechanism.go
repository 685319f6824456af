package kerberostest

import (
	"context"

	"github.com/twmb/franz-go/pkg/sasl"

	"holdfast/internal/protocol/kafka"
)

// Mechanism is GSSAPI for a franz-go client. The function returns the two messages of each login.
type Mechanism func() (first, last []byte)

// Name implements sasl.Mechanism.
func (Mechanism) Name() string { return kafka.GSSAPI }

// Authenticate implements sasl.Mechanism.
func (m Mechanism) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	first, last := m()
	return lastMessage(last), first, nil
}

type lastMessage []byte

// Challenge implements sasl.Session.
func (m lastMessage) Challenge([]byte) (bool, []byte, error) { return true, m, nil }
