package bucket

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/objects/httpstore"
)

// warnedMax is the maximum number of lifecycle warnings for one bucket, which may have 1,000 rules.
const warnedMax = 20

// lifecycle summarises how a bucket's lifecycle rules affect the objects of an archive.
type lifecycle struct {
	warnings []string
	// dropsVersions and dropsMarkers are true if rules remove all noncurrent versions, and all expired delete markers.
	dropsVersions, dropsMarkers bool
	// fee describes the first rule that moves objects to a class with retrieval fees.
	fee string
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

func (e element) text() string { return strings.TrimSpace(e.Text) }

// isSet reports whether the element has a value. Some servers write an unset value as "" or "0".
func (e element) isSet() bool { return e.text() != "" && e.text() != "0" }

// values returns the texts of the element's children, or its own text if it has no children.
func (e element) values() (all []string) {
	if len(e.Children) == 0 {
		return []string{e.Text}
	}
	for _, c := range e.Children {
		all = append(all, c.Text)
	}
	return all
}

// checkRules examines a bucket's lifecycle configuration for rules that endanger an archive. A rule gives no warning
// only if it is disabled, cannot match an object of the archive, or is fully understood and harmless.
func checkRules(document []byte, keys archiveKeys, url string) (l lifecycle) {
	const lookYourself = "; see for yourself that nothing below %s expires or moves to a class that cannot be read at once"
	var root element
	if xml.Unmarshal(document, &root) != nil || !strings.HasSuffix(root.XMLName.Local, "LifecycleConfiguration") {
		l.warnUnchecked("the bucket's lifecycle rules are not understood"+lookYourself, url)
		return l
	}
	for i, e := range root.Children {
		r := ruleOf(e)
		if r.status == "Disabled" || !r.canMatch(keys) {
			continue
		}
		name := fmt.Sprintf("the bucket's lifecycle rule %.100q", cmp.Or(r.id, fmt.Sprint("number ", i+1)))
		switch {
		case r.harm != "" && r.needsLabel != "":
			l.warnUnchecked("%s %s, and its filter by %s is not understood"+lookYourself, name, r.harm, r.needsLabel, url)
		case r.harm != "":
			l.warn("%s %s, also those that the newest restore point needs; remove it, or keep it away from %s", name, r.harm, url)
			l.hazard = cmp.Or(l.hazard, httpstore.Printable(name+" "+r.harm))
		case r.unknown != "":
			l.warnUnchecked("%s is not understood, because it has %.100s"+lookYourself, name, r.unknown, url)
		case r.status != "Enabled":
			l.warnUnchecked("%s is not understood, because it is neither enabled nor disabled"+lookYourself, name, url)
		}
		if r.feeClass != "" {
			l.warnOfFee(name+" moves objects to", r.feeClass)
		}
		if r.status == "Enabled" && r.matchesAll(keys) {
			l.dropsVersions, l.dropsMarkers = l.dropsVersions || r.dropsVersions, l.dropsMarkers || r.dropsMarkers
		}
	}
	return l
}

// warnOfFee adds the only warning about retrieval fees. `how` is the part of the sentence before the class.
func (l *lifecycle) warnOfFee(how, class string) {
	if l.fee == "" {
		l.fee = httpstore.Printable(fmt.Sprintf("%s the storage class %s, which has retrieval fees", how, class))
		l.warn("%s. %s", l.fee, objects.FeeAdvice)
	}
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
	id, status string
	filter
	harm, feeClass              string
	unknown                     string // the first part of the rule that is not understood
	dropsVersions, dropsMarkers bool
}

// filter selects the objects of a rule. The zero value selects all.
type filter struct {
	prefixes, suffixes      []string // a key needs one of each list that is not empty
	largerThan, smallerThan int64
	// needsLabel names what an object needs, and only another program can give it: a tag or a custom time.
	needsLabel     string
	isNarrowed     bool // there is a further condition, which some objects are assumed to meet
	onlyNoncurrent bool
}

// canMatch reports whether the filter can select a present or future object of the archive. No object is empty.
func (f filter) canMatch(keys archiveKeys) bool {
	if f.largerThan >= objectBytesMax || f.smallerThan > 0 && f.smallerThan <= f.largerThan+1 {
		return false
	}
	return slices.ContainsFunc(keys.patterns, func(p keyPattern) bool {
		return isEmptyOrHas(f.prefixes, p.canBeginWith) && isEmptyOrHas(f.suffixes, p.canEndWith)
	})
}

func (f filter) matchesAll(keys archiveKeys) bool {
	return !f.isNarrowed && f.needsLabel == "" && len(f.suffixes) == 0 && f.largerThan == 0 && f.smallerThan == 0 &&
		isEmptyOrHas(f.prefixes, func(prefix string) bool { return strings.HasPrefix(keys.root, prefix) })
}

func isEmptyOrHas(list []string, matches func(string) bool) bool {
	return len(list) == 0 || slices.ContainsFunc(list, matches)
}

// These are the storage classes of Amazon and Google. Objects in feeClasses can be read at once, but each read is
// charged by size. Objects in coldClasses must be restored first.
var (
	standardClasses = []string{"STANDARD", "REGIONAL", "MULTI_REGIONAL"}
	feeClasses      = []string{"STANDARD_IA", "ONEZONE_IA", "GLACIER_IR", "NEARLINE", "COLDLINE", "ARCHIVE"}
	coldClasses     = []string{"GLACIER", "DEEP_ARCHIVE"}
)

const deletesObjects = "deletes old objects"

func ruleOf(e element) (r rule) {
	if e.XMLName.Local != "Rule" {
		return rule{unknown: "the element " + e.XMLName.Local}
	}
	for _, c := range e.Children {
		switch c.XMLName.Local {
		case "ID":
			r.id = c.Text
		case "Status":
			r.status = c.text()
		case "Prefix", "Filter", "Condition": // older rules have a Prefix instead of a Filter, and Google's have a Condition
			r.readFilter(c)
		case "Action":
			r.readGoogleAction(c)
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
	if r.onlyNoncurrent { // Google has no delete markers.
		r.dropsVersions, r.dropsMarkers, r.harm, r.feeClass = r.harm == deletesObjects, true, "", ""
	}
	return r
}

// keepsNewestVersions reports whether an element of NoncurrentVersionExpiration exempts the newest noncurrent
// versions of each key. An object of a backup is written once, so such a rule never removes its only version.
func keepsNewestVersions(e element) bool {
	return e.XMLName.Local == "NewerNoncurrentVersions" && e.isSet()
}

func (r *rule) notKnown(what string) { r.unknown = cmp.Or(r.unknown, what) }

func (f *filter) readFilter(e element) {
	if len(e.Children) == 0 && e.text() == "" {
		return
	}
	size, _ := strconv.ParseInt(e.text(), 10, 64) // A size that is no number excludes nothing.
	switch e.XMLName.Local {
	case "Filter", "And", "Condition":
		for _, c := range e.Children {
			f.readFilter(c)
		}
	case "Prefix", "MatchesPrefix":
		f.prefixes = append(f.prefixes, e.values()...)
	case "MatchesSuffix":
		f.suffixes = append(f.suffixes, e.values()...)
	case "ObjectSizeGreaterThan":
		f.largerThan = size
	case "ObjectSizeLessThan":
		f.smallerThan = size
	case "Tag":
		f.needsLabel = "tag"
	case "DaysSinceCustomTime", "CustomTimeBefore":
		f.needsLabel = "custom time"
	case "Age": // Every object reaches it.
	case "IsLive":
		f.onlyNoncurrent = f.onlyNoncurrent || strings.EqualFold(e.text(), "false")
	case "DaysSinceNoncurrentTime":
		f.onlyNoncurrent = true
	case "NumberOfNewerVersions", "NoncurrentTimeBefore":
		f.onlyNoncurrent, f.isNarrowed = f.onlyNoncurrent || e.isSet(), true
	default:
		f.isNarrowed = true
	}
}

func (r *rule) readExpiration(e element) {
	for _, c := range e.Children {
		switch c.XMLName.Local {
		case "Days", "Date":
			if c.isSet() {
				r.harm = deletesObjects
			}
		case "ExpiredObjectDeleteMarker":
			r.dropsMarkers = c.text() == "true"
		default:
			r.notKnown("the element " + c.XMLName.Local)
		}
	}
}

func (r *rule) readTransition(e element) {
	class := ""
	for _, c := range e.Children {
		if c.XMLName.Local == "StorageClass" {
			class = c.text()
		}
	}
	if len(e.Children) > 0 {
		r.moveTo(class)
	}
}

func (r *rule) readGoogleAction(e element) {
	r.status = cmp.Or(r.status, "Enabled") // Google's rules have no status.
	for _, c := range e.Children {
		switch c.XMLName.Local {
		case "Delete":
			r.harm = deletesObjects
		case "SetStorageClass":
			r.moveTo(strings.TrimSpace(c.values()[0]))
		case "AbortIncompleteMultipartUpload":
		default:
			r.notKnown("the element " + c.XMLName.Local)
		}
	}
}

func (r *rule) moveTo(class string) {
	switch {
	case slices.Contains(standardClasses, class):
	case slices.Contains(feeClasses, class):
		r.feeClass = class
	case slices.Contains(coldClasses, class):
		r.harm = cmp.Or(r.harm, "moves old objects to a class that cannot be read at once")
	default:
		r.notKnown(fmt.Sprintf("a transition to the class %q", class))
	}
}
