package kerberos

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
)

// testDNS holds records such as "A host" and "PTR address". A lookup of the record "hangs" ends only with its context.
type testDNS map[string]string

func (d testDNS) lookUp(ctx context.Context, key string) ([]string, error) {
	switch d[key] {
	case "":
		return nil, errors.New("no such host")
	case "hangs":
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return []string{d[key]}, nil
}

func (d testDNS) LookupCNAME(ctx context.Context, host string) (string, error) {
	names, err := d.lookUp(ctx, "CNAME "+host)
	return strings.Join(names, ""), err
}

func (d testDNS) LookupHost(ctx context.Context, host string) ([]string, error) {
	return d.lookUp(ctx, "A "+host)
}

func (d testDNS) LookupAddr(ctx context.Context, address string) ([]string, error) {
	return d.lookUp(ctx, "PTR "+address)
}

// grantOnlyBroker is a KDC that knows no host but "broker". It refuses the host "locked" for another reason.
func grantOnlyBroker(encoded []byte) []byte {
	var request messages.TGSReq
	switch {
	case request.Unmarshal(encoded) != nil, request.ReqBody.SName.NameString[1] == "broker":
		return grant(encoded)
	case request.ReqBody.SName.NameString[1] == "locked":
		return refusal(errorcode.KDC_ERR_POLICY)
	}
	return refusal(errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN)
}

func TestInitiator_FallsBackToTheCanonicalName(t *testing.T) {
	const accepted = "User:alice"
	dns := testDNS{"CNAME alias": "Broker.", "A 192.0.2.1": "192.0.2.1", "PTR 192.0.2.1": "broker.", "CNAME locked": "broker.",
		"CNAME both": "broker.", "A both": "192.0.2.2", "PTR 192.0.2.2": "other.", "A broker": "192.0.2.2", "CNAME slow": "hangs"}
	for _, c := range []struct{ host, entry, value, want string }{
		{host: "broker", want: accepted}, // The KDC knows this name, so DNS has no say.
		{host: "alias", want: accepted},
		{host: "192.0.2.1", want: accepted},
		{host: "both", want: "does not know both, whose canonical name is other: ask for kafka/other@"},
		{host: "unknown", want: "ask for kafka/unknown@"},
		{host: "slow", want: "ask for kafka/slow@"},
		{host: "locked", want: "KDC_ERR_POLICY"},
		{"alias", "dns_canonicalize_hostname", "fallback", accepted},
		{"alias", "dns_canonicalize_hostname", "false", "ask for kafka/alias@"},
		{"192.0.2.1", "dns_canonicalize_hostname", "no", "ask for kafka/192.0.2.1@"},
		{"192.0.2.1", "rdns", "false", "ask for kafka/192.0.2.1@"},
		{"both", "rdns", "false", accepted},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newTestRealm(t)
			r.answerWith(grantOnlyBroker)
			r.initiator.dns = dns
			r.initiator.kdc.conf.values["libdefaults "+c.entry] = []string{c.value}
			wantText(t, c.host+" "+c.entry+" "+c.value, r.logInAt(t, c.host), c.want)
		})
	}
}
