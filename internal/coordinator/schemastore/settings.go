package schemastore

import (
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/schema"
)

// CheckWritable returns an error if the subject is read-only, because of its mode or because a mirror link copies
// it. `subject` may be schema.Global.
func (c *Change) CheckWritable(subject string) error {
	switch mode := c.EffectiveSettings(subject).Mode; {
	case mode != schema.ReadOnly && mode != schema.ReadOnlyOverride:
		return c.checkNotMirrored(subject)
	case subject == schema.Global:
		return schema.Errorf(schema.NotPermitted, "the registry is in read-only mode")
	}
	return schema.Errorf(schema.NotPermitted, "Subject %s is in read-only mode", subject)
}

// copyingLink returns the name of the mirror link that is currently copying the subject, or "" if there is none.
// The global settings never count as copied, because this cluster's own subjects need them to stay writable.
func (c *Change) copyingLink(subject string) string {
	if link := c.Settings(subject).Link; link != "" && subject != schema.Global && c.IsFollowed(link, subject) {
		return link
	}
	return ""
}

func (c *Change) checkNotMirrored(subject string) error {
	if link := c.copyingLink(subject); link != "" {
		return schema.Errorf(schema.NotPermitted, "Subject %s is in read-only mode until link %s is promoted: change it at the source",
			subject, link)
	}
	return nil
}

// detachFromLink clears the mirror link in the settings of a subject that is changed locally. Otherwise the link
// would undo the change if it started copying again for a new mirror.
func (c *Change) detachFromLink(subject string) {
	next := c.Settings(subject)
	next.Link = ""
	c.putSettings(subject, next)
}

// SetConfig replaces the compatibility configuration of a subject, or the global configuration if `subject` is
// schema.Global.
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

// SetMode replaces the mode of a subject, or the global mode if `subject` is schema.Global. Switching to IMPORT
// while live versions exist requires isForced.
func (c *Change) SetMode(subject string, mode schema.Mode, isForced bool) error {
	if err := c.checkNotMirrored(subject); err != nil {
		return err
	}
	if mode == schema.Importing && !isForced && c.EffectiveSettings(subject).Mode != mode && c.hasVersions(subject) {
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
