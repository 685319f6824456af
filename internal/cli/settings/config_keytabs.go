package settings

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/kerberos"
)

// checkKeytabs opens the keytab of each listener with GSSAPI, and reports its principals or why it is unusable.
func checkKeytabs(b *config.Broker, settings []config.Setting) (found []config.Finding) {
	for _, l := range b.Listeners {
		k := b.Login(l.Name).Kerberos
		if k == nil {
			continue
		}
		f := config.Finding{Key: k.Setting, Origin: settingOf(settings, l.Name, k.Setting).Origin}
		acceptor, err := kerberos.NewAcceptor(kerberos.AcceptorOptions{Settings: *k, Getenv: os.Getenv, FS: vfs.OS{}})
		if err != nil {
			f.Verdict, f.Text = config.VerdictRefused, fmt.Sprintf("listener %s: %v", l.Name, err)
			found = append(found, f)
			continue
		}
		principals := acceptor.Principals()
		f.Verdict = config.VerdictAccepted
		f.Text = fmt.Sprintf("listener %s accepts tickets for %s", l.Name, strings.Join(principals, ", "))
		if wanted := acceptor.PrincipalOf(l.Advertised.Host); !slices.Contains(principals, wanted) {
			f.Text += fmt.Sprintf(". None of these names its advertised host; add %s to the keytab unless it is an alias of one, "+
				"or change advertised.listeners", wanted)
		}
		found = append(found, f)
	}
	return found
}
