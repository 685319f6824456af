package subjects

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/schema"
)

// CheckWritable refuses a subject, or schema.Global, that is read-only by its mode or its link.
func (c *Change) CheckWritable(subject string) error {
	switch mode := c.InForce(subject).Mode; {
	case mode != schema.ReadOnly && mode != schema.ReadOnlyOverride:
		return c.checkOwn(subject)
	case subject == schema.Global:
		return schema.Errorf(schema.NotPermitted, "the registry is in read-only mode")
	}
	return schema.Errorf(schema.NotPermitted, "Subject %s is in read-only mode", subject)
}

// followerOf is the link that copies a subject now, if any. Global settings stay open, since subjects of this cluster need them.
func (c *Change) followerOf(subject string) string {
	if link := c.Settings(subject).Link; link != "" && subject != schema.Global && c.IsFollowed(link, subject) {
		return link
	}
	return ""
}

func (c *Change) checkOwn(subject string) error {
	if link := c.followerOf(subject); link != "" {
		return schema.Errorf(schema.NotPermitted, "Subject %s is in read-only mode until link %s is promoted: change it at the source",
			subject, link)
	}
	return nil
}

// makeOwn takes a subject that is changed here from its link, which would undo the change if it got another mirror.
func (c *Change) makeOwn(subject string) {
	next := c.Settings(subject)
	next.Link = ""
	c.putSettings(subject, next)
}

// SetConfig replaces that of a subject, or the global one.
func (c *Change) SetConfig(subject string, config schema.Config) error {
	next := c.Settings(subject)
	if next.Config == config {
		return nil
	}
	if err := c.CheckWritable(subject); err != nil {
		return err
	}
	next.Config, next.Link = config, ""
	c.putSettings(subject, next)
	return next.Check()
}

// SetMode replaces that of a subject, or the global one. Where there are versions, IMPORT has to be forced.
func (c *Change) SetMode(subject string, mode schema.Mode, isForced bool) error {
	if err := c.checkOwn(subject); err != nil {
		return err
	}
	if mode == schema.Importing && !isForced && c.InForce(subject).Mode != mode && c.hasVersions(subject) {
		return schema.Errorf(schema.NotPermitted, "there are versions already: add force=true to import beside them")
	}
	next := c.Settings(subject)
	next.Mode = mode
	c.putSettings(subject, next)
	return next.Check()
}

func (s *State) hasVersions(subject string) bool {
	for name := range s.NamesFrom(subject) {
		if name != subject && subject != schema.Global {
			break
		}
		if len(s.Versions(name, Live)) > 0 {
			return true
		}
	}
	return false
}

func (c *Change) putSettings(subject string, next schema.Settings) {
	key := keyOf(settingsKind, int32(0), subject)
	switch next {
	case c.Settings(subject):
	case schema.Settings{}:
		c.write(effect.Record{Key: key})
	default:
		c.write(effect.Record{Key: key, Value: encode(next)})
	}
}
