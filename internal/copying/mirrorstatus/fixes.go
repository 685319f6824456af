package mirrorstatus

import (
	"cmp"
	"regexp"
	"strings"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

const (
	copyAnew = "Save what you need of the copy, then `holdfast topic delete TOPIC` and mirror it again; " +
		"or keep it with `holdfast mirror promote --link LINK --force`"
	seeStatus = "`holdfast mirror status LINK` shows the rest; the link tries again by itself"
	sendsNone = "If the source's tiered storage is slow, raise remote.fetch.max.wait.ms there. If compaction has removed the " +
		"partition's last records, write one more record to it there"
	nameTaken = "Leave it out with --exclude, or copy into an empty cluster. After a fail-over, the old site's topic may be the only " +
		"second copy. Only if no client needs ours, and the source has a backup, `holdfast topic delete TOPIC` frees the name"
	nextRound = "The next round copies it; `holdfast mirror status LINK` says what that waits for"
	siteDown  = "When it is back, the link names the records that only it has. If it is gone for good, `holdfast mirror remove LINK`"
)

// fixes holds the advice for each cause. LINK is a placeholder for the link's name.
var fixes = map[mirrorsource.Cause]string{
	mirrorsource.NoSettings: "Give every broker and controller the same mirror.link.LINK settings, and restart them one by one",
	mirrorsource.Unreachable: "Check the source, mirror.link.LINK.bootstrap.servers, and that the addresses " +
		"which it advertises can be reached",
	mirrorsource.LoginRefused: "Correct the TLS and SASL settings under mirror.link.LINK, or the user at the source",
	mirrorsource.Forbidden:    "Let the link's user read and describe these topics, their settings and their groups at the source",
	mirrorsource.OtherCluster: "Point mirror.link.LINK.bootstrap.servers at the first cluster again; another source needs another link",
	mirrorsource.Missing:      "The copy is kept, and goes on if the topic comes back. If nobody needs it, `holdfast topic delete TOPIC`",
	mirrorsource.Recreated:    copyAnew,
	mirrorsource.NoLeader:     "Start the source's brokers that are down",
	mirrorsource.OldFormat:    "Wait until the source has deleted the messages from before Kafka 0.11, or delete them there",
	mirrorsource.Corrupt:      "Look at the logs of the leaders on both sides, and let another replica lead where the damage is",
	mirrorsource.Shorter:      "Start the source's brokers that are down. If it has lost these records, the partition diverges",
	mirrorsource.Refused:      "`holdfast cluster health` says why this cluster takes no writes; the link goes on by itself",
	mirrorcall.Crowded:        "That ends two rounds after the last trim. To avoid it, make room on the disks here",
	mirrorsource.Diverged:     "This may be the only copy of records that the source has lost. " + copyAnew,
	mirrorsource.NameTaken:    nameTaken,
	mirrorsource.HasMembers:   "The offsets of this group belong to the source: give the consumers here another group.id",

	mirrorcall.SchemasUnread: "Check the source's registry, and any mirror.link.LINK.schema.registry settings; the link tries again",
	mirrorcall.SchemasHidden: "Let the link's user describe all topics at the source, or read all subjects. " +
		"If the mirrors need none of the hidden ones, set mirror.link.LINK.schemas=visible",
	mirrorcall.SchemasRefused: "Records with these ids cannot be decoded here, or are decoded wrongly. " +
		"If their clients keep the source's registry, set mirror.link.LINK.schemas=none",
	mirrorcall.SubjectsDiffer: "To follow the source's versions, delete the subject here permanently; its ids stay",

	mirrorsource.GroupsUnlisted: "Start the source's brokers that are down, so that every group has a coordinator",

	mirrorsource.AwaitsEviction: "It goes on after the next restore point was read back; `holdfast archive point` makes one now",

	NotTiered: "Turn on backups here if they are off, and run `COMMAND`. " +
		"To keep the history on the disks, set remote.storage.enable=false instead",
	EvictionBlocked: "Repair that cause before the disks are full; `holdfast archive status` shows the state of the backups",

	mirrorcall.FirstCopy:   nextRound,
	mirrorcall.DeletedHere: nextRound,

	Unanswered:      "Ask again. If this stays, start the brokers that are down, and look at the network between them",
	Unchecked:       "The source answers slowly, or has not committed what was copied. Start its brokers that are down",
	OpenTransaction: "Check that its producer runs; `kafka-transactions.sh list` or `holdfast txn list -b SOURCE` names it at the source",
	Withheld:        sendsNone,
	WideWindow:      "A fail-over now loses that much. `holdfast mirror status LINK` shows what is behind",
	UnknownWindow:   "A fail-over now may lose older records and offsets of these. `holdfast mirror status LINK` names them all",
	NoRound:         "A first copy takes its time; `holdfast mirror status LINK` shows how much is left",
	LeftOut:         "The replication lag (RPO) does not hold for them. `holdfast mirror status LINK` names the first after the next round",
	Tombstones: "When the link has caught up, run `holdfast mirror verify --link LINK`, and copy the topics anew that differ. " +
		acceptThem,
	LateWrites:     saveLate,
	SkippedRecords: "Tell those who read these topics here. " + acceptThem,
	UncheckedRecords: "The mirror keeps these records, and deletes nothing behind them. Save what you need with `holdfast consume`. " +
		acceptThem + ", and lets the mirror delete these records",
	Uncompared: "Keep the link until this has passed. Start the brokers that are down, here and at the source",
	Held:       "Make room, or end the hold by lowering the retention: `holdfast topic alter TOPIC --set retention.ms=MS`",
}

// Fix returns the advice for the operator on how to resolve a cause on the named link.
func Fix(link string, cause mirrorsource.Cause) string {
	return withLinkName(cmp.Or(fixes[cause], seeStatus), link)
}

func withLinkName(fix, link string) string { return strings.ReplaceAll(fix, "LINK", link) }

// commandsHere matches the quoted commands that are meant for this cluster. It leaves out `holdfast txn list`,
// which is meant for the source.
var commandsHere = regexp.MustCompile("`holdfast (archive|mirror|topic|cluster|user|acl|schema) [^`]*`")

// WithTargetFlags appends flags, such as "-b b.example:9092", to each command in `text` that is meant for the
// cluster with the mirrors.
func WithTargetFlags(text, flags string) string {
	if flags == "" {
		return text
	}
	return commandsHere.ReplaceAllStringFunc(text, func(command string) string {
		return strings.TrimSuffix(command, "`") + " " + flags + "`"
	})
}
