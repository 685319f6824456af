package kerberos

import (
	"strings"
	"testing"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/kerberos/kerberostest"
)

const sampleConf = `includedir /etc/krb5.conf.d/
includedir /missing
[libdefaults]
  # default_realm = COMMENT.COM
  dns_canonicalize_hostname = fallback
  dns_lookup_kdc = false
  qualify_shortname = ""
  default_realm = EXAMPLE.COM
  default_realm = SECOND.COM
[realms]
  EXAMPLE.COM =
  {
    kdc = 127.0.0.1
    auth_to_local_names = {
      kdc = nobody
    }
    kdc = [::1]:750
  }
`

func TestKrb5Conf(t *testing.T) {
	fs := vfs.NewMem(1)
	put(t, fs, "/own.conf", []byte(sampleConf))
	put(t, fs, "/etc/krb5.conf.d/domains", []byte("[domain_realm]\n.example = A\nb.example = B"))
	put(t, fs, "/etc/krb5.conf.d/old.rpmsave", []byte("[libdefaults]\ndefault_realm = OLD.COM"))
	for _, variables := range []map[string]string{{"KRB5_CONFIG": "/own.conf"}, {"KAFKA_OPTS": "-ea -Djava.security.krb5.conf=/own.conf"}} {
		c := kerberostest.Must(readConf(fs, func(name string) string { return variables[name] }))
		if c.usesDNS() {
			t.Fatal("dns_lookup_kdc=false was not read")
		}
		wantText(t, "realms", []string{c.defaultRealm(), c.realmOf("x.y.example"), c.realmOf("x.b.example"), c.realmOf("x")},
			"[EXAMPLE.COM A B ]")
		wantText(t, "KDCs", (&kdcClient{conf: c}).addresses(t.Context(), "EXAMPLE.COM"), "[127.0.0.1:88 [::1]:750]")
	}
	put(t, fs, "/etc/krb5.conf", []byte("include /etc/krb5.conf"))
	_, err := readConf(fs, noVariables)
	wantText(t, "a cycle", err, "includes itself")
}

func FuzzKrb5Conf(f *testing.F) {
	f.Add(sampleConf)
	f.Add("}\n=\n[\ninclude /etc/krb5.conf")
	f.Fuzz(func(t *testing.T, text string) {
		fs := vfs.NewMem(1)
		put(t, fs, "/etc/krb5.conf", []byte(text))
		if c, err := readConf(fs, noVariables); err == nil && !strings.Contains(text, c.defaultRealm()) {
			t.Fatalf("the realm %q is not in the file", c.defaultRealm())
		}
	})
}
