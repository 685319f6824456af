package node

import (
	"context"
	"fmt"
	"path"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/security/audit"
	"holdfast/internal/security/auditsvc"
	"holdfast/internal/serving/admin"
)

// auditName is the default file name of the audit log. The file is in the data directory, which is writable and
// persistent for every broker, even in a container.
const auditName = "audit.log"

// openAuditLog starts the audit log, unless its size limit is configured as 0. Events are written whenever
// security.mode is not off.
func (n *Node) openAuditLog(background context.Context) {
	c := n.o.Config
	if c.AuditBytes == 0 {
		return
	}
	o := auditsvc.Options{Env: n.o.Env, File: c.AuditFile, Bytes: c.AuditBytes, Full: func() bool { return false }, Log: n.o.Log}
	if o.File == "" {
		o.File, o.Full = path.Join(n.o.DataDir, auditName), n.dir.Full
	}
	n.trail = auditsvc.New(o)
	on := false
	follow := func(image *meta.Image) {
		was := on
		on = c.WithSecurityMode(image.Config(meta.ClusterResource())).Access.Mode != config.SecurityOff
		n.trail.SetEnabled(on)
		if on && !was {
			n.o.Log.Info("access, logins and changes are audited", "file", o.File)
		}
	}
	follow(n.quorum.Image())
	n.quorum.Subscribe(func(_ meta.Delta, image *meta.Image) { follow(image) })
	n.group.Go(func() { n.trail.Run(background) })
}

// auditLog returns the audit log for the Kafka API and the schema registry. If auditing is disabled, the returned
// log discards all events.
func (n *Node) auditLog() audit.Log {
	if n.trail == nil {
		return audit.NopLog{}
	}
	return n.trail
}

// fillAuditStats adds the counts of written and lost audit events to the view.
func (n *Node) fillAuditStats(v *admin.View) {
	if n.trail != nil {
		s := n.trail.Stats()
		v.Audit = admin.Audit{Written: s.Written, Lost: s.Lost}
	}
}

// auditWarning returns why the audit log cannot be written, or "" if there is no error.
func (n *Node) auditWarning() string {
	if n.trail == nil || n.trail.Stats().LastError == nil {
		return ""
	}
	return fmt.Sprintf("it cannot be written, and later events will be lost: %v", n.trail.Stats().LastError)
}
