package shares_test

import "fmt"

type at = map[string]string

// differences lists the steps at which Holdfast deliberately responds differently from Kafka, with Holdfast's
// responses.
var differences = []struct {
	why  string
	ours at
}{
	// These differences protect a record from being lost or skipped.
	{"an acceptance is confirmed only to the holder of the lock: below the start, the record may have been given up", at{
		"bad-acks: again, below the start":          "INVALID_RECORD_STATE",
		"bad-acks: release below the start":         "INVALID_RECORD_STATE",
		"bad-acks: from below the start to its own": "INVALID_RECORD_STATE",
		"expiry: accept after that":                 "INVALID_RECORD_STATE",
	}},
	{"a reject is confirmed when its dead letter is committed; Kafka finishes the record without one", at{
		"no-letters: reject while the topic is missing": "REQUEST_TIMED_OUT",
		"no-letters: after both":                        "lag 1",
	}},
	{"a dead letter holds the record by default, and its headers too", at{
		"letters: the letter by default":   letter(0, 1, "Offset rejected by client."),
		"letters: the letter with a copy":  letter(1, 1, "Offset rejected by client."),
		"letters: the letter at the limit": letter(2, 2, "Offset delivery count exceeded the threshold."),
	}},
	{"a name that could never take a dead letter is refused when it is set, not when a record fails", at{
		"settings: errors.deadletterqueue.topic.name=settings": "INVALID_CONFIG",
	}},
	{"a group never stands beyond the end of the log, where it would skip the next records, nor at no offset", at{
		"resets: after that": "start 10 lag 0",
		"resets: to -1":      "INVALID_REQUEST",
		"resets: after -1":   "start 10 lag 0",
		"resets: to -5":      "INVALID_REQUEST",
	}},
	{"a queue begins when its group first has the topic, so a job that is sent before the first fetch is not skipped", at{
		"latest: before the first fetch":         "lag 0",
		"latest: the first fetch":                "3-4 #1",
		"earliest: before the first fetch":       "lag 3",
		"duration: before the first fetch":       "lag 3",
		"resets: all offsets":                    "p1 start 0 lag 0, start 4 lag 6",
		"resets: offsets of the other partition": "p1 start 0 lag 0",
	}},
	{"a worker gets more than it asks for only when it has shown that it is quick, or its locks would expire", at{
		"batches: fewer than a batch":             "0-1 #1",
		"batches: a batch":                        "2-6 #1",
		"batches: a batch and a half":             "7-13 #1",
		"batches: one byte":                       "14-14 #1",
		"batches: bytes for one batch and a half": "15-19 #1",
	}},
	{"records that came back without a word are parted a step earlier, so that their last two attempts are made alone", at{
		"endings: a new session gets the rest": "2-2 #3",
		"endings: open another":                "3-3 #3",
	}},
	{"a lock may last an hour: not every client can renew one", at{"settings: share.record.lock.duration.ms=60001": ok}},

	// These differences let consumers continue sooner.
	{"a session that is replaced releases its locks at once: clients have dropped its acknowledgements", at{
		"epochs: open again while it holds records": "0-2 #2",
	}},
	{"the in-flight limit counts unfinished records, so one that is held does not stop the partition", at{
		"in-flight: while the first is held": "100-149 #1",
	}},
	{"the in-flight limit holds within a batch too, and one of several workers gets half of it", at{
		"large-batch: a batch above the limit": "0-99 #1",
		"halves: one of two workers":           "0-49 #1",
		"halves: the other":                    "50-99 #1",
	}},
	{"records that fail again and again are halved by what is left of them, not by their batch", at{
		"counts: the later ones": "0-7 #3; 0-3 #4; 0-0 #5; 1-1 #5; 2-2 #5; 3-3 #5; 4-5 #4; 4-4 #5; 5-5 #5; 6-6 #4; 6-6 #5; 7-7 #4; 7-7 #5",
	}},
	{"a member of a group that is gone is told what makes clients join again", at{
		"heartbeats: a heartbeat without a group": "UNKNOWN_MEMBER_ID",
		"heartbeats: leave without a group":       "UNKNOWN_MEMBER_ID",
	}},
	{"the broker finishes markers itself, so they are neither acquired nor lag", at{
		"uncommitted: after its commit":                   "nothing",
		"uncommitted: with a marker at the end":           "lag 0",
		"uncommitted: an aborted one, and a plain record": "3-4 #1, 6-6 #1",
		"uncommitted: at the end":                         "lag 2",
		"committed: after its commit":                     "0-1 #1",
		"committed: with a marker at the end":             "lag 0",
		"committed: an aborted one, and a plain record":   "6-6 #1",
		"committed: at the end":                           "lag 0",
	}},
	{"records below the log start are neither delivered nor lag", at{
		"removed: fetch from the middle of a batch": "7-14 #1; nothing",
		"removed: at the end":                       "lag 8",
	}},
	{"start and lag are those of this moment; Kafka tells the start before its last write, and none before its first", at{
		"acks: while they are acquired": "lag 10",
		"acks: after both":              "start 8 lag 2",
	}},

	// These differences are only in the error code or the wording.
	{"Kafka fails with UNKNOWN_SERVER_ERROR", at{
		"classic: with offsets, fetch":                 "UNKNOWN_TOPIC_OR_PARTITION",
		"consumer: with a member, fetch":               "UNKNOWN_TOPIC_OR_PARTITION",
		"epochs: an empty group id":                    "UNKNOWN_TOPIC_OR_PARTITION",
		"strangers: fetch without a group":             "UNKNOWN_TOPIC_OR_PARTITION",
		"strangers: a topic that nobody subscribes to": "UNKNOWN_TOPIC_OR_PARTITION",
		"batches: an unknown mode":                     "6-8 #2, 20-39 #1",
		"resets: offsets of an empty id":               "start -1 lag -1",
	}},
	{"both refuse: here, whatever overlaps is malformed, and whatever the member does not hold is INVALID_RECORD_STATE", at{
		"bad-acks: ranges that share an offset":                         "INVALID_REQUEST",
		"bad-acks: beyond all that is acquired":                         "INVALID_RECORD_STATE",
		"bad-acks: up to beyond it":                                     "INVALID_RECORD_STATE",
		"strangers: acknowledge in a partition that nobody has fetched": "p1 INVALID_RECORD_STATE",
	}},
	{"a session knows topics by their ids only, so a deleted one gets what Kafka tells a new session", at{
		"partitions: a deleted topic": "UNKNOWN_TOPIC_ID",
	}},
	{"every partition that is named gets an answer", at{"epochs: a partition without acknowledgements": ok}},
	{"a deletion may be repeated: a large one is done in steps, and clients send it again", at{
		"deletions: offsets of a topic that it has not read": ok,
		"deletions: offsets again":                           ok,
	}},
	{"there is no assignor to tune", at{
		"settings: share.assignor.offload.enable=false": "INVALID_CONFIG",
	}},
}

func letter(offset, count int, why string) string {
	return fmt.Sprintf(`"k%d" "v%[1]d" .delivery.count=%d, .group=letters, .message=%s, .offset=%[1]d, .partition=0, .topic=letters, `+
		"own=header", offset, count, why)
}
