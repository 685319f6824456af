package admin

import "holdfast/internal/copying/archivecall"

func (e emitter) archive(o *archivecall.Summary, w *archivecall.BrokerStatus) {
	if o == nil {
		return
	}
	e.gauge("holdfast_archive_restores_running", "Restores that have not ended.", float64(o.Restoring))
	if o.Archive == "" {
		return
	}
	e.gauge("holdfast_archive_point_age_seconds", "How long ago the newest complete restore point began. Before the first, how long "+
		"ago the archive was begun or claimed.", o.Exposure().Seconds())
	e.gauge("holdfast_archive_point_age_max_seconds", "The highest healthy age: three times archive.interval.ms, plus a minute.",
		o.AgeMax().Seconds())
	e.gauge("holdfast_archive_points", "Restore points that are kept, since the archive was begun or claimed.", float64(o.Points))
	e.gauge("holdfast_archive_incomplete_partitions", "Partitions that the newest point does not have whole, those of "+
		"__consumer_offsets among them.", float64(o.Lacking))
	e.gauge("holdfast_archive_ownership", "1 for the cluster's relation to its archive: owner, recovered, conflict or displaced. Only "+
		"an owner makes backups.", 1, "state", o.Ownership)
	e.gauge("holdfast_archive_backlog_bytes", "Estimated bytes of the partitions led here that are not uploaded yet.", float64(w.Backlog))
	e.gauge("holdfast_archive_store_failing_seconds", "How long this broker has been unable to use the store.", w.FailingFor.Seconds())
	e.gauge("holdfast_archive_faulty_partitions", "Partitions led here whose log cannot be read, or whose backup was found damaged; at "+
		"most 100.", float64(len(w.Failing)))
	e.counter("holdfast_archive_uploaded_bytes_total", "Bytes that this broker has put into the store.", float64(w.Uploaded))
	e.counter("holdfast_archive_deleted_objects_total", "Objects that this broker has deleted from the store.", float64(w.Deleted))
	e.counter("holdfast_archive_store_failures_total", "Uploads and checks of this broker that the store has failed.", float64(w.Failures))
	e.counter("holdfast_archive_read_bytes_total", "Bytes that this broker has read back or scrubbed.", float64(w.ReadBytes))
	e.counter("holdfast_archive_read_requests_total", "Requests of this broker to verify or scrub backups.", float64(w.ReadRequests))
	if o.Reading != nil {
		e.archiveReading(o, o.Reading)
	}
}

func (e emitter) archiveReading(o *archivecall.Summary, r *archivecall.ReadBackStatus) {
	e.gauge("holdfast_archive_sound_point_age_seconds", "How long ago the newest verified restore point began. Before the first, how "+
		"long ago the archive was begun or claimed.", o.VerifiedExposure().Seconds())
	e.gauge("holdfast_archive_sound_point_age_max_seconds", "The highest healthy age: four times archive.interval.ms, plus a minute. "+
		"With tiered topics, archive.settle.ms is added.", o.VerifiedAgeMax().Seconds())
	e.gauge("holdfast_archive_point_read_ratio", "How much of the newest point was read back, from 0 to 1.", float64(r.Percent)/100)
	e.gauge("holdfast_archive_unread_points", "Kept points that wait to be read back.", float64(r.Unread))
	e.gauge("holdfast_archive_scrub_age_seconds", "The longest time for which an object that was read back may not have been read "+
		"again.", max(r.ScrubAge, 0).Seconds())
	e.gauge("holdfast_archive_damaged_points", "Kept points that list a damaged object.", float64(r.DamagedPoints))
	e.gauge("holdfast_archive_damaged_objects", "Objects that were found damaged, and that a kept point may list.", float64(r.DamageCount))
}
