package config

// Audit holds the location and the size limit of the audit log.
type Audit struct {
	AuditFile  string // AuditFile is the log's path. Empty means audit.log in the data directory.
	AuditBytes int64  // AuditBytes limits the total size, rotated files included. 0 disables the audit log.
}

// auditTable defines the settings of the audit log.
var auditTable = []Key{
	{Name: "audit.log.file", Type: String, Derived: "audit.log in the data directory", Importance: Medium, Travel: local,
		Doc: "The file of the audit log: a line of JSON for each refused access, failed login and change, unless security.mode is off."},
	{Name: "audit.log.bytes", Type: Long, Default: "104857600", Rule: Rule{Text: "0, or at least 1048576", Check: auditBytes},
		Travel:     local,
		Importance: Medium,
		Doc:        "The maximum size of the audit log with its older parts, which end in .1 (the newest) to .9. 0 disables it."},
}

func auditBytes(v Value) error {
	if v.Int == 0 {
		return nil
	}
	return atLeast(1 << 20).Check(v)
}

func (b *Broker) fillAudit(v map[string]Value) {
	b.Audit = Audit{AuditFile: v["audit.log.file"].Text, AuditBytes: v["audit.log.bytes"].Int}
}
