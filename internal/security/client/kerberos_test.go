package client

import (
	"fmt"
	"strings"
	"testing"
)

func TestKerberosProperties(t *testing.T) {
	const sasl, module = "security.protocol=SASL_SSL", "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "
	const service = "sasl.kerberos.service.name=log"
	for want, properties := range map[string][]string{
		"GSSAPI {log ann /k  } false":   {sasl, service, module + `useKeyTab=true keyTab="/k" principal=ann;`},
		"GSSAPI {bus   /c } true":       {sasl, module + `useTicketCache=true keyTab="/k" ticketCache="/c" serviceName=bus;`},
		"GSSAPI { ann /k  } false":      {sasl, "sasl.kerberos.keytab=/k", "sasl.kerberos.principal=ann", "sasl.kerberos.kinit.cmd=x"},
		"SCRAM-SHA-512 {log    } false": {sasl, service, "sasl.username=ann", "sasl.password=x"},
		" {log    } false":              {service},
	} {
		var s Settings
		for _, p := range properties {
			name, value, _ := strings.Cut(p, "=")
			var err error
			if s, err = s.With(name, value); err != nil {
				t.Fatal(err)
			}
		}
		if got := fmt.Sprintf("%s %v %v", s.Mechanism(), s.kerberos, s.UsesTicketCache()); got != want || s.Check() != nil {
			t.Errorf("%v: got %q and %v, want %q", properties, got, s.Check(), want)
		}
	}
}
