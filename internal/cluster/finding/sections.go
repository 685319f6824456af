package finding

import "cmp"

// Section is a part of the table, and of the reference page.
type Section struct {
	Title string
	Intro string // Intro is Markdown, and may be empty.
	Kinds []*Kind

	noAlert Exemption // noAlert applies to all kinds of the section.
}

var (
	brokers       = &Section{Title: "Brokers and listeners"}
	controllers   = &Section{Title: "Controllers and the cluster"}
	network       = &Section{Title: "The network between brokers"}
	disks         = &Section{Title: "Disks"}
	partitions    = &Section{Title: "Partitions and replicas"}
	reassignments = &Section{Title: "Reassignments"}
	losses        = &Section{Title: "Lost and corrupt records"}
	retention     = &Section{Title: "Retention and compaction"}
	settings      = &Section{Title: "Settings"}
	clients       = &Section{Title: "Groups, producers, transactions and schemas"}
	security      = &Section{Title: "Security"}
	upgrades      = &Section{Title: "Upgrades"}
	mirrors       = &Section{Title: "Mirrors",
		Intro: "A [mirror](mirrors.md) is a read-only copy of a topic of another cluster, the *source*. These lines begin with " +
			"`mirror: link NAME:`, and affect neither readiness nor `cluster can-stop`. A pause appears after a minute, but in " +
			"`mirror status` at once."}
	backups = &Section{Title: "Backups",
		Intro: "These lines begin with `archive:`, and affect neither readiness nor `cluster can-stop`. The *store* is the bucket " +
			"or directory that holds the [backups](../guide/backup.md). *Evicted* records of [tiered " +
			"topics](../guide/tiering.md) exist only there. *Attached* records are read from a restore point without being " +
			"copied to the disks."}
	risks = &Section{Title: "Findings of the doctor", noAlert: OfDoctor,
		Intro: "The [doctor](../guide/health.md#which-failures-would-lose-data) reports these risks, and some of the findings " +
			"above. It prints each fix with the real names. Here, `T` is a topic, `G` a group, and `D` a dead letter topic."}
	advice = &Section{Title: "Advice",
		Intro: "Advice changes neither the verdict nor the exit status. In JSON, it is in each topic's list `advice`."}
)

// Sections returns the whole table, in the order of the reference page. The caller must not modify it.
func Sections() []*Section {
	return []*Section{brokers, controllers, network, disks, partitions, reassignments, losses, retention, settings,
		clients, security, upgrades, mirrors, backups, risks, advice}
}

// Kinds yields every declared kind. It is an iter.Seq.
func Kinds(yield func(*Kind) bool) {
	for _, s := range Sections() {
		for _, k := range s.Kinds {
			if !yield(k) {
				return
			}
		}
	}
}

func (s *Section) declare(k Kind) *Kind {
	k.NoAlert = cmp.Or(k.NoAlert, s.noAlert)
	s.Kinds = append(s.Kinds, &k)
	return &k
}
