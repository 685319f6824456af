package cutover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
)

// uncopied returns one sentence for each config of a source topic that is not copied unchanged. The source reports
// all effective configs, so most are defaults, and these are left out if they make no difference.
func uncopied(ofSource map[string]string) (texts []string) {
	followed := config.MirrorSettings(ofSource, false)
	for _, name := range slices.Sorted(maps.Keys(ofSource)) {
		value := ofSource[name]
		key, known := config.TopicKey(name)
		text := ""
		switch here, isSet := followed[name]; {
		case isSet && here == value:
		case isSet:
			text = fmt.Sprintf("is not valid here, and becomes %q", here)
		case config.IsSchemaValidationKey(name):
			if value != "" && !config.IsSchemaValidationDefault(name, value) {
				text = "is not copied, because the validation of schema ids is off at the source, or has a strategy that Holdfast lacks"
			}
		case slices.Contains(config.MirroredKeys(false), name):
			text = "is not valid here, and gets the default of this cluster"
		case name == mirrorcall.CopyingKey:
			text = "says that the source is itself still copying; until that has ended, a promotion needs --force"
		case name == mirrorcall.PausedKey: // The promotion keeps the pause.
		case !known && !slices.Contains([]string{"", "false", "none", "-1"}, value):
			text = "is no setting of Holdfast"
		case !known, !key.IsWorthNaming(value):
		case name == config.RemoteStorageKey:
			text = "is not copied, so the mirror keeps the whole history on its disks, including what the source has in remote storage, " +
				"which the estimate of disk space omits; set it on the mirror with `holdfast topic alter`, together with local.retention.ms"
		case key.Ignored != "":
			text = "has no effect here: " + key.Ignored
		default:
			text = "is not copied; `holdfast topic alter` sets it"
		}
		if text != "" {
			texts = append(texts, fmt.Sprintf("%s=%s %s", name, value, text))
		}
	}
	return texts
}

// settingWarnings returns what a topic will do differently after its promotion because of its settings. `ofSource` is nil
// in a forced promotion.
func settingWarnings(t mirrorcall.Topic, ofSource map[string]string) (texts []string) {
	if text := policy.EmptyPolicyWarning(t.Name, t.Settings); text != "" {
		texts = append(texts, text)
	}
	var left []string
	for _, name := range slices.Sorted(maps.Keys(ofSource)) {
		key, _ := config.TopicKey(name)
		// A dead letter topic gets its setting together with the share group that uses it.
		if _, isSet := t.Settings[name]; !isSet && name != config.DeadLettersKey && key.Ignored == "" && key.IsWorthNaming(ofSource[name]) {
			left = append(left, name+"="+ofSource[name])
		}
	}
	if len(left) > 0 {
		texts = append(texts, fmt.Sprintf("topic %s does not get these settings of the source, and has this cluster's defaults: %s. "+
			"`holdfast topic alter` sets them", t.Name, strings.Join(left, ", ")))
	}
	return texts
}

// isOldFormat reports whether a message.format.version, such as 0.10.2-IV0, is older than 0.11.
func isOldFormat(version string) bool {
	return strings.HasPrefix(version, "0.") && !strings.HasPrefix(version, "0.11")
}

// planSettings decides whether the promotion keeps the source's deletion.paused, and fills in the plan's Warnings.
func (l Link) planSettings(ctx context.Context, r Promotion, p *PromotionPlan) {
	if len(p.scope.topics) == 0 {
		return
	}
	here := p.scope.status
	p.SourcePaused = here.SourcePaused
	if !r.Force {
		p.SourcePaused = mirrorcall.IsPaused(p.snapshot.settings) || l.isOlderSourcePaused(ctx, p.snapshot.settings[p.scope.topics[0].Name])
	}
	p.KeepsPause = p.SourcePaused && (here.Paused || !here.OtherTopics)
	switch {
	case p.KeepsPause:
		p.Warnings = append(p.Warnings, policy.PauseKept)
	case p.SourcePaused:
		p.Warnings = append(p.Warnings, policy.PauseNotKept)
	}
	for _, t := range p.scope.topics {
		p.Warnings = append(p.Warnings, settingWarnings(t, p.snapshot.settings[t.Name])...)
	}
	if p.Schemas != nil {
		p.Warnings = append(p.Warnings, p.Schemas.OtherSettings...)
	}
}

// isOlderSourcePaused reads deletion.paused from the source's broker configs, if the link's user may. That is the only way at a
// Holdfast source that lacks mirrorcall.PausedKey. `ofTopic` holds the configs of any topic there.
func (l Link) isOlderSourcePaused(ctx context.Context, ofTopic map[string]string) bool {
	if _, isHoldfast := ofTopic[config.AcksPolicyKey]; !isHoldfast {
		return false
	}
	a, err := l.call(ctx, mirrorcall.Call{Kind: mirrorcall.GetAccess})
	return err == nil && policy.Pauses(a.Access.Broker)
}
