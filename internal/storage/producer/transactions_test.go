package producer_test

import (
	"math/rand/v2"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/producer"
)

func inTxn(h record.Header) record.Header {
	h.Attributes = 0x10
	return h
}

// mark applies a transaction marker at the table's end offset.
func mark(t *producer.Table, id kafka.ProducerID, epoch kafka.ProducerEpoch, marker record.EndTxn) {
	h := record.Header{BaseOffset: t.End(), Attributes: 0x30, ProducerID: id, ProducerEpoch: epoch, BaseSequence: -1, Count: 1}
	t.ApplyEndTxn(h, marker, 0)
}

// withTransactions returns a table with one committed transaction from offset 0 to 2, and one that is open from
// offset 1.
func withTransactions() *producer.Table {
	t := producer.New()
	add(t, inTxn(data(1, 0, 0, 1)), 0)
	add(t, inTxn(data(2, 0, 0, 1)), 0)
	mark(t, 1, 0, record.EndTxn{Commit: true})
	return t
}

// Compares FirstUnstable with a list of all transactions, including after the table is cloned, reloaded or settled.
func TestFirstUnstable_IsTheOldestWithoutACommittedMarker(t *testing.T) {
	const open = kafka.Offset(1 << 40)
	random := rand.New(rand.NewPCG(1, 2))
	table, settled := producer.New(), kafka.Offset(0)
	markers, firsts := map[kafka.Offset]kafka.Offset{}, map[kafka.ProducerID]kafka.Offset{}
	for range 400 {
		id := kafka.ProducerID(random.IntN(4))
		first, began := firsts[id]
		switch random.IntN(8) {
		case 0:
			table = load(string(table.Clone().EncodeWindow()))
		case 1:
			settled += kafka.Offset(random.Int64N(int64(table.End()-settled) + 1))
			table.Settle(settled)
		case 2, 3, 4:
			if began {
				markers[first] = table.End()
			}
			delete(firsts, id)
			mark(table, id, 0, record.EndTxn{})
		default:
			if !began {
				firsts[id], markers[table.End()] = table.End(), open
			}
			add(table, inTxn(data(id, 0, 0, 2)), 0)
		}
		for high := settled; high <= table.End(); high++ {
			want := open
			for first, marker := range markers {
				if marker >= high {
					want = min(want, first)
				}
			}
			if got, ok := table.FirstUnstable(high); ok != (want != open) || ok && got != want {
				t.Fatalf("high watermark %d of %d: first unstable offset %d, %v; want %d", high, table.End(), got, ok, want)
			}
		}
		if got := table.OpenTxns(); len(got) != len(firsts) {
			t.Fatalf("open transactions %v, want %v", got, firsts)
		}
	}
}

func TestFirstUnstable_AReplayStaysBoundedAndNeverTooHigh(t *testing.T) {
	table := producer.New()
	for range 5000 {
		add(table, inTxn(data(1, 0, 0, 1)), 0)
		mark(table, 1, 0, record.EndTxn{})
	}
	window := table.EncodeWindow()
	if len(window) > 20_000 {
		t.Errorf("a window of %d bytes", len(window))
	}
	table = load(string(window))
	if first, ok := table.FirstUnstable(101); !ok || first > 100 {
		t.Errorf("first unstable offset %d, %v; the transaction at 100 has its marker at 101", first, ok)
	}
	if first, ok := table.FirstUnstable(9999); !ok || first != 9998 {
		t.Errorf("first unstable offset %d, %v; want 9998", first, ok)
	}
}

func TestWindow_SaysWhetherTheLogHadATransaction(t *testing.T) {
	table := producer.New()
	add(table, data(1, 0, 0, 1), 0)
	if load(string(table.EncodeWindow())).HadTransactions() {
		t.Error("a window without transactions says that the log had one")
	}
	mark(table, 2, 0, record.EndTxn{})
	table.Expire(1e12, 0)
	if !load(string(table.EncodeWindow())).HadTransactions() {
		t.Error("the window forgets a marker whose producer has expired")
	}
}

// A transaction that is open across a gap of lost records is in doubt. In version 1 the producer's next transaction
// would otherwise join it, and commit records that may have been aborted.
func TestTerm_ATransactionThatIsOpenAcrossAGapIsInDoubt(t *testing.T) {
	table := producer.New()
	add(table, inTxn(data(1, 0, 0, 1)), 0)
	add(table, record.Header{Attributes: 0x20, ProducerID: -1, LastOffsetDelta: 4, Count: 1}, 0)
	add(table, inTxn(data(2, 0, 0, 1)), 0)
	table = load(string(table.Clone().EncodeWindow()))
	term := producer.NewLeaderTxns(0, 0)
	if open := term.Describe(table); len(open) != 2 || open[0].Doubt != producer.DoubtGap || open[1].Doubt != "" {
		t.Errorf("open: %+v", open)
	}
	next := producer.Verification{Txn: producer.Txn{Producer: 1, Number: 2, Version: 1}}
	if code := term.Admit(table, next, 1, 0).Code; code != kafka.ErrConcurrentTransactions {
		t.Errorf("a batch of the next transaction: %v", code)
	}
}
