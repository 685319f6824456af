// Package saramalogin sets up TLS and SASL for sarama.
package saramalogin

import (
	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"

	"holdfast.test/clients/proto"
)

// Configure adds the login to c.
func Configure(c *sarama.Config, l *proto.Login) (err error) {
	c.Net.TLS.Enable = true
	if c.Net.TLS.Config, err = l.TLS(); err != nil {
		return err
	}
	c.Net.SASL.Enable, c.Net.SASL.Mechanism = true, sarama.SASLMechanism(l.Mechanism)
	c.Net.SASL.User, c.Net.SASL.Password = l.User, l.Password
	switch l.Mechanism {
	case sarama.SASLTypeSCRAMSHA256:
		c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{hash: scram.SHA256} }
	case sarama.SASLTypeSCRAMSHA512:
		c.Net.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{hash: scram.SHA512} }
	case sarama.SASLTypeOAuth:
		c.Net.SASL.TokenProvider = token(l.Token)
	}
	return nil
}

// conversation is SCRAM, which sarama leaves to its users.
type conversation struct {
	hash scram.HashGeneratorFcn
	*scram.ClientConversation
}

func (c *conversation) Begin(user, password, authzID string) error {
	client, err := c.hash.NewClient(user, password, authzID)
	if err == nil {
		c.ClientConversation = client.NewConversation()
	}
	return err
}

// token is a sarama.AccessTokenProvider that has one already.
type token string

func (t token) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(t)}, nil
}
