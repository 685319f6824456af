package client

import (
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
)

// SASL returns the SASL mechanisms to try, in order of preference. It returns nil if the security protocol does not
// use SASL.
func (s Settings) SASL(fs vfs.FS) ([]sasl.Mechanism, error) {
	if err := s.Check(); err != nil || !s.UsesSASL() {
		return nil, err
	}
	if s.Mechanism() == kafka.GSSAPI {
		m, err := s.kerberosMechanism(fs)
		return []sasl.Mechanism{m}, err
	}
	password := scram.Auth{User: s.user, Pass: s.password, IsToken: s.delegated}
	switch s.mechanism {
	case kafka.Plain:
		return []sasl.Mechanism{plain.Auth{User: s.user, Pass: s.password}.AsMechanism()}, nil
	case kafka.ScramSHA256:
		return []sasl.Mechanism{password.AsSha256Mechanism()}, nil
	case kafka.ScramSHA512:
		return []sasl.Mechanism{password.AsSha512Mechanism()}, nil
	case MSKIAM:
		return []sasl.Mechanism{iamMechanism{s.iam.source(fs)}}, nil
	case kafka.OAuthBearer:
		m, err := s.oauth.mechanism(fs)
		return []sasl.Mechanism{m}, err
	}
	return []sasl.Mechanism{password.AsSha512Mechanism(), password.AsSha256Mechanism()}, nil
}
