package admin

import "holdfast/internal/copying/archivecall"

func (e emitter) archive(o *archivecall.Outline, w *archivecall.Work) {
	if o == nil {
		return
	}
	e.gauge("holdfast_archive_restores_running", "Restores that have not ended.", float64(o.Restoring))
	if o.Archive == "" {
		return
	}
	e.gauge("holdfast_archive_point_age_seconds", "How long ago the newest complete restore point began. Before the first, how long "+
		"ago the archive was begun or claimed.", o.Exposure().Seconds())
	e.gauge("holdfast_archive_point_age_max_seconds", "The highest age that is healthy: three times archive.interval.ms, and a minute.",
		o.AgeMax().Seconds())
	e.gauge("holdfast_archive_points", "Restore points that are kept, since the archive was begun or claimed.", float64(o.Points))
	e.gauge("holdfast_archive_incomplete_partitions", "Partitions that the newest point does not have whole, those of "+
		"__consumer_offsets among them.", float64(o.Lacking))
	e.gauge("holdfast_archive_ownership", "1 for how the cluster stands to its archive: owner, recovered, conflict or displaced. Only "+
		"an owner makes backups.", 1, "state", o.Ownership)
	e.gauge("holdfast_archive_backlog_bytes", "About so many bytes of the partitions led here are not uploaded yet.", float64(w.Backlog))
	e.gauge("holdfast_archive_store_failing_seconds", "How long this broker has been unable to use the store.", w.Troubled.Seconds())
	e.gauge("holdfast_archive_faulty_partitions", "Partitions led here whose log cannot be read, or whose backup was found damaged; at "+
		"most 100.", float64(len(w.Failing)))
	e.counter("holdfast_archive_uploaded_bytes_total", "Bytes that this broker has put into the store.", float64(w.Uploaded))
	e.counter("holdfast_archive_deleted_objects_total", "Objects that this broker has deleted there.", float64(w.Deleted))
	e.counter("holdfast_archive_store_failures_total", "Uploads and checks of this broker that the store has failed.", float64(w.Failures))
}
