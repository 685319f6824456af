package connect

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/security/auth"
)

func TestLocalDialer_ALaterBrokerDoesNotHideARefusedSecret(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	broker.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		broker.KeepControl()
		response := request.ResponseKind()
		if login, ok := response.(*kmsg.SASLAuthenticateResponse); ok {
			login.ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
		return response, nil, true
	})
	secret, err := auth.ParseSecret(strings.Repeat("5a", 32))
	if err != nil {
		t.Fatal(err)
	}
	err = new(localDialer).find(t.Context(), []string{broker.ListenAddrs()[0], "no port"}, []auth.Secret{secret})
	if !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("the error is %v", err)
	}
}
