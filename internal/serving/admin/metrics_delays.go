package admin

func (e emitter) delays(v *View) {
	s := &v.Storage
	e.gauge("holdfast_disk_probe_seconds", "Time that a write of 4 KiB takes to reach stable storage, or has taken so far.",
		s.Delay.Seconds(), "dir", s.Path)
	e.gauge("holdfast_disk_hanging", "1 while the disk hangs. Metrics of partitions and groups are missing then.",
		number(s.Hangs), "dir", s.Path)
}
