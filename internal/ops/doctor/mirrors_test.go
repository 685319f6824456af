package doctor

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/risk"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
)

func TestMirrors_EachUntieredTopicGetsItsCommand(t *testing.T) {
	like := func(topic, ms, bytes string) mirrorcall.UntieredTopic {
		return mirrorcall.UntieredTopic{Topic: topic, Settings: config.TieringLike(map[string]string{config.RemoteStorageKey: "true",
			config.LocalRetentionMsKey: ms, config.LocalRetentionBytesKey: bytes})}
	}
	link := mirrorstatus.Summarize(mirrorcall.Status{Name: "main", Controller: &mirrorcall.ControllerStatus{
		Untiered: []mirrorcall.UntieredTopic{like("a", "86400000", "-2"), like("LINK", "1 day", "5"), like("b", "86400000", "-2")}}})
	c := risk.Cluster{Topics: []risk.Topic{{Name: "b"}, {Name: "LINK"}}}
	addMirrors(&c, []mirrorstatus.Link{link}, nil)
	for i, want := range []string{
		"`holdfast topic alter a b --set remote.storage.enable=true --set local.retention.ms=1d`",
		"`holdfast topic alter LINK --set remote.storage.enable=true --set local.retention.bytes=5`",
	} {
		got := c.Topics[i].MirrorFindings
		if len(got) != 1 || got[0].Kind != finding.MirrorNotTiered || !strings.Contains(got[0].Fix, want) {
			t.Errorf("%+v, want the advice %s", got, want)
		}
	}
}
