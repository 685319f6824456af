package bucket

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/storage/objects/httpstore"
)

// warnedMax is the maximum number of lifecycle warnings for one bucket, which may have 1,000 rules.
const warnedMax = 20

// lifecycle summarises how a bucket's lifecycle rules affect the objects under the archive's prefix.
type lifecycle struct {
	warnings      []string
	dropsVersions bool
	// hazard describes the first rule that harms the archive, and unchecked is the first warning about a rule whose
	// effect is unknown.
	hazard, unchecked string
}

// element is a generic XML element. Rules are parsed generically, because other servers have rule types that Amazon
// lacks, and Google uses a different format.
type element struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []element `xml:",any"`
}

// checkRules examines a bucket's lifecycle configuration for rules that endanger the objects under `prefix`. A rule
// gives no warning only if it is disabled, applies to other keys, or is fully understood and harmless.
func checkRules(document []byte, prefix, url string) (l lifecycle) {
	const lookYourself = "; see for yourself that nothing below %s expires or moves to a class that cannot be read at once"
	var root element
	if xml.Unmarshal(document, &root) != nil || !strings.HasSuffix(root.XMLName.Local, "LifecycleConfiguration") {
		l.warnUnchecked("the bucket's lifecycle rules are not understood"+lookYourself, url)
		return l
	}
	for i, e := range root.Children {
		r := ruleOf(e)
		if r.status == "Disabled" || !strings.HasPrefix(prefix, r.prefix) && !strings.HasPrefix(r.prefix, prefix) {
			continue
		}
		name := fmt.Sprintf("the bucket's lifecycle rule %.100q", cmp.Or(r.id, fmt.Sprint("number ", i+1)))
		switch {
		case r.harm != "" && r.narrowedBy == "":
			l.warn("%s %s, also those that the newest restore point needs; remove it, or keep it away from %s", name, r.harm, url)
			l.hazard = cmp.Or(l.hazard, httpstore.Printable(name+" "+r.harm))
		case r.harm != "" && r.narrowedBy == "tag":
			l.warnUnchecked("%s %s, and its filter by tag is not understood"+lookYourself, name, r.harm, url)
		case r.harm != "": // Holdfast's objects have every size, so assume that the filter matches some of them.
			l.warn("%s %s, and its filter by %s is not understood"+lookYourself, name, r.harm, r.narrowedBy, url)
			l.hazard = cmp.Or(l.hazard, httpstore.Printable(name+" "+r.harm))
		case r.unknown != "":
			l.warnUnchecked("%s is not understood, because it has %.100s"+lookYourself, name, r.unknown, url)
		case r.status != "Enabled":
			l.warnUnchecked("%s is not understood, because it is neither enabled nor disabled"+lookYourself, name, url)
		}
		isForAll := r.status == "Enabled" && r.narrowedBy == "" && strings.HasPrefix(prefix, r.prefix)
		l.dropsVersions = l.dropsVersions || r.dropsVersions && isForAll
	}
	return l
}

func (l *lifecycle) warn(format string, args ...any) {
	if len(l.warnings) < warnedMax {
		l.warnings = append(l.warnings, httpstore.Printable(fmt.Sprintf(format, args...)))
	}
}

// warnUnchecked adds a warning about a rule whose effect on the archive is unknown.
func (l *lifecycle) warnUnchecked(format string, args ...any) {
	l.warn(format, args...)
	l.unchecked = cmp.Or(l.unchecked, httpstore.Printable(fmt.Sprintf(format, args...)))
}

// rule is one parsed lifecycle rule of a bucket. A string field is empty if it does not apply.
type rule struct {
	id, status, prefix string
	narrowedBy         string // a filter that the rule has in addition to the prefix
	harm               string
	unknown            string // the first part of the rule that is not understood
	dropsVersions      bool
}

// warmClasses are the S3 storage classes whose objects can be read immediately. Objects in coldClasses cannot.
var (
	warmClasses = []string{"STANDARD", "STANDARD_IA", "ONEZONE_IA", "GLACIER_IR"}
	coldClasses = []string{"GLACIER", "DEEP_ARCHIVE"}
)

func ruleOf(e element) (r rule) {
	if e.XMLName.Local != "Rule" {
		return rule{unknown: "the element " + e.XMLName.Local}
	}
	for _, c := range e.Children {
		switch c.XMLName.Local {
		case "ID":
			r.id = c.Text
		case "Status":
			r.status = strings.TrimSpace(c.Text)
		case "Prefix", "Filter": // older rules have a Prefix instead of a Filter
			r.readFilter(c)
		case "Expiration":
			r.readExpiration(c)
		case "Transition":
			r.readTransition(c)
		case "NoncurrentVersionExpiration":
			r.dropsVersions = !slices.ContainsFunc(c.Children, keepsNewestVersions)
		// these actions affect no object that Holdfast reads
		case "NoncurrentVersionTransition", "AbortIncompleteMultipartUpload":
		default:
			r.notKnown("the element " + c.XMLName.Local)
		}
	}
	return r
}

// keepsNewestVersions reports whether an element of NoncurrentVersionExpiration exempts the newest noncurrent
// versions of each key. An object of a backup is written once, so such a rule never removes its only version.
func keepsNewestVersions(e element) bool {
	text := strings.TrimSpace(e.Text)
	return e.XMLName.Local == "NewerNoncurrentVersions" && text != "" && text != "0"
}

func (r *rule) notKnown(what string) { r.unknown = cmp.Or(r.unknown, what) }

func (r *rule) readFilter(e element) {
	isEmpty := len(e.Children) == 0 && strings.TrimSpace(e.Text) == ""
	switch name := e.XMLName.Local; {
	case isEmpty:
	case name == "Filter", name == "And":
		for _, c := range e.Children {
			r.readFilter(c)
		}
	case name == "Prefix":
		r.prefix = e.Text
	case name == "Tag": // Holdfast sets no tags, but another program may
		r.narrowedBy = "tag"
	case name == "ObjectSizeGreaterThan", name == "ObjectSizeLessThan":
		r.narrowedBy = "size"
	default:
		r.narrowedBy = name
	}
}

func (r *rule) readExpiration(e element) {
	for _, c := range e.Children {
		switch c.XMLName.Local {
		case "Days", "Date":
			if text := strings.TrimSpace(c.Text); text != "" && text != "0" { // some servers write an unset value as "" or "0"
				r.harm = "deletes old objects"
			}
		case "ExpiredObjectDeleteMarker":
		default:
			r.notKnown("the element " + c.XMLName.Local)
		}
	}
}

func (r *rule) readTransition(e element) {
	class := ""
	for _, c := range e.Children {
		if c.XMLName.Local == "StorageClass" {
			class = strings.TrimSpace(c.Text)
		}
	}
	switch {
	case len(e.Children) == 0, slices.Contains(warmClasses, class):
	case slices.Contains(coldClasses, class):
		r.harm = cmp.Or(r.harm, "moves old objects to a class that cannot be read at once")
	default:
		r.notKnown(fmt.Sprintf("a transition to the class %q", class))
	}
}
