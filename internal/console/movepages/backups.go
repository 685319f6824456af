package movepages

import (
	"slices"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/console"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/report"
)

// backupsEvery is the refresh interval of the backups page. It is long because each refresh queries every broker.
const backupsEvery = 5 * time.Second

type backupsPage struct {
	response[archivecall.Status]
	Problems []finding.Finding
	Backlog  int64
	MayList  bool                        // MayList is true if the user may list the restore points.
	Restores []archivecall.RestoreStatus // Restores lists the restores of this cluster, newest first.
}

func showBackups(r *console.Request) error {
	got, err := reportOf(r, report.ArchiveRoute, backupsEvery)
	if err != nil {
		return err
	}
	page := backupsPage{response: got, MayList: r.Allows(access.Alter, access.Cluster, console.AnyName)}
	if s := got.Value; s != nil {
		page.Problems, page.Restores = archivestatus.Findings(*s), slices.Clone(s.Restores)
		slices.Reverse(page.Restores)
		for _, w := range s.Brokers {
			page.Backlog += w.Backlog
		}
	}
	return r.Render(console.Page{Title: "Backups", Template: "backups", Data: page, Live: backupsEvery,
		Lead: "How fresh the backups are, and the restores of this cluster."})
}
