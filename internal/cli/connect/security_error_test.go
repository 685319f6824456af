package connect

import (
	"errors"
	"fmt"
	"io"
	"testing"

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
