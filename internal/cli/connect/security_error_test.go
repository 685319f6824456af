package connect

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/security/client"
)

// A login that cannot be signed for AWS IAM is a security error, so commands do not mistake it for a broker that is still starting.
func TestIsSecurityError_CountsALoginThatCannotBeSigned(t *testing.T) {
	if err := fmt.Errorf("log in: %w", &client.SigningError{Err: errors.New("no credentials")}); !IsSecurityError(err) {
		t.Errorf("%q does not count as a security error", err)
	}
	if IsSecurityError(io.EOF) {
		t.Error("a closed connection counts as a security error")
	}
}

// After `holdfast dev`, the user has a secret that other clusters refuse.
func TestSecretHint_SaysHowToNameAnotherFile(t *testing.T) {
	a := &App{operatorErr: &ops.BrokerError{}}
	f, _ := errors.AsType[*failure.Failure](a.addSecretHint(io.EOF))
	if f == nil || !strings.Contains(f.Fix, "-X broker.secret.file=FILE") {
		t.Errorf("%#v does not say how to name the secret", f)
	}
}
