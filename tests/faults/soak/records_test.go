//go:build rig

package soak_test

import (
	"fmt"
	"time"

	"holdfast/internal/trial/history"
	"holdfast/tests/faults/copier"
	"holdfast/tests/harness/meanings"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// judge stops the writes and checks the source cluster against everything that was acknowledged.
func (l *load) judge() (r rig.Result) {
	l.stopFeeder()
	l.judgeRetention(&r)
	l.judgePlain(&r)
	l.judgeCompacted(&r)
	l.awaitInputRead()
	l.judgeTransactions(&r)
	l.judgeSchemas()
	r.Figures = fmt.Sprintf("%d transactions, %d jobs, %d schemas",
		l.transactions.Count(copier.Committed), l.fed.Load()*copiers, len(l.schemaLedger.Entries()))
	return r
}

func count(r *rig.Result, findings map[history.Kind]int64) {
	for kind, n := range findings {
		switch kind {
		case history.LostWrite:
			r.Lost += n
		case history.Duplicate:
			r.Duplicated += n
		default:
			r.Other += n
		}
	}
}

func (l *load) judgeRetention(r *rig.Result) {
	kept := map[int64]string{}
	for _, record := range sites.Read(l.t, l.client, expiring)[sites.Partition{Topic: expiring}] {
		kept[record.Offset] = string(record.Value)
	}
	for _, record := range l.expiring {
		if age := time.Since(record.Timestamp); age < l.retention() && kept[record.Offset] != string(record.Value) {
			l.t.Errorf("offset %d of %s is gone after %v", record.Offset, expiring, age)
			r.Lost++
		}
	}
	if len(kept) >= len(l.expiring) {
		l.t.Errorf("retention has removed none of %d records", len(l.expiring))
	}
	r.Acknowledged += int64(len(l.expiring))
}

func (l *load) judgePlain(r *rig.Result) {
	l.must(l.plain.Pause(waitTimeout))
	l.plain.Stop()
	l.must(rig.Audit(l.addr, l.ledger, audited, waitTimeout))
	report := l.ledger.Report()
	if refused := l.plain.Complaints(); !report.OK() || len(refused) > 0 {
		l.t.Errorf("%s; refused for good: %v", report, refused)
	}
	r.Acknowledged += report.Acknowledged
	count(r, report.Counts)
}

func (l *load) judgeCompacted(r *rig.Result) {
	l.must(l.keyed.Pause(waitTimeout))
	for tp := range l.keyed.Ledgers {
		l.must(l.keyed.Read(tp, waitTimeout))
	}
	verdict, _ := l.keyed.Seen()
	if verdict.Anomalies() > 0 {
		l.t.Errorf("the compacted topic: %v, such as %q", verdict.Counts, verdict.Examples)
	}
	if n, err := rig.Metric(withLogin(l.source.Places[0].Admin), "holdfast_cleaner_removed_records_total"); n == 0 {
		l.t.Errorf("compaction has removed nothing; error %v", err)
	}
	r.Acknowledged += l.keyed.Acks()
	count(r, verdict.Counts)
}

func (l *load) awaitInputRead() {
	fed := l.fed.Load()
	sites.Await(l.t, "groups, queue and copiers have every record of the input", func() error {
		for name, m := range l.members {
			if n := m.distinct.Load(); n != fed*copiers {
				return fmt.Errorf("the %s has %d of %d", name, n, fed*copiers)
			}
		}
		for _, c := range l.copiers {
			if n := c.Copied.Load(); n != fed {
				return fmt.Errorf("copier %d has %d of %d", c.Partition, n, fed)
			}
		}
		return nil
	})
}

func (l *load) judgeTransactions(r *rig.Result) {
	for _, stop := range l.stopCopiers {
		stop()
	}
	verdict := l.readCopies()
	// The markers of the last commit may be written after its response.
	for began := time.Now(); len(verdict[copier.Lost]) > 0 && time.Since(began) < waitTimeout; verdict = l.readCopies() {
		time.Sleep(time.Second)
	}
	if len(verdict) > 0 {
		l.t.Errorf("transactions: %v", verdict)
	}
	r.Acknowledged += l.fed.Load() * copiers
	r.Lost += int64(len(verdict[copier.Lost]))
	r.Duplicated += int64(len(verdict[copier.Doubled]))
	r.Other += int64(len(verdict[copier.Torn]) + len(verdict[copier.ReadAborted]))
}

func (l *load) readCopies() copier.Verdict {
	var seen []copier.Copy
	for at, records := range sites.Read(l.t, l.client, copier.Outputs...) {
		for _, record := range records {
			c, err := copier.ParseCopy(at.Topic, record.Value)
			l.must(err)
			seen = append(seen, c)
		}
	}
	return l.transactions.Judge(seen, copiers, l.fed.Load())
}

func (l *load) judgeSchemas() {
	l.stopSchemas()
	if len(l.schemaLedger.Entries()) == 0 {
		l.t.Error("no schema was registered")
	}
	for i, e := range l.schemaLedger.Entries() {
		sites.Await(l.t, "the registry answers", func() error {
			err := l.schemaLedger.Decode(l.t.Context(), l.registries[i%brokers], e.Key(), e.Value())
			if meanings.IsFinding(err) {
				l.t.Fatal(err)
			}
			return err
		})
	}
}
