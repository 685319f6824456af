package records

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/platform/units"
)

// inputOptions say how bytes become records. They are kept with an unacked file,
// so that resuming needs no flags.
type inputOptions struct {
	Topic     string   `json:"topic"`
	Format    string   `json:"format"`
	Key       string   `json:"key,omitempty"`
	Headers   []string `json:"headers,omitempty"`
	Partition int32    `json:"partition"`
	Tombstone bool     `json:"tombstone,omitempty"`
	Text      bool     `json:"text,omitempty"` // without byte order mark and CR, UTF-16 as UTF-8
	// KeepPartitions: a record of -f jsonl goes to the partition that its line names.
	KeepPartitions bool `json:"keep_partitions,omitempty"`
	// KeepTopics: a record of -f jsonl goes to the topic that its line names.
	KeepTopics bool `json:"keep_topics,omitempty"`
	// Partitioner is empty for the default, which is Java's.
	Partitioner produce.Partitioner `json:"partitioner,omitempty"`
	// CSV: rows of columns, the first with their names.
	CSV       bool   `json:"csv,omitempty"`
	KeyColumn string `json:"key_column,omitempty"`
	Separator string `json:"separator,omitempty"` // of the columns; empty: the first row tells
	// Encode says whether and how keys and values are encoded with a schema.
	Encode encodeOptions `json:"encode,omitzero"`
}

// asWritten reports whether the input is what consume -f jsonl writes.
func (o inputOptions) asWritten() bool { return !o.CSV && o.Format == command.FormatJSONL }

// check refuses what does not fit together.
func (o inputOptions) check(kept bool) error {
	switch {
	case o.KeepPartitions && !o.asWritten():
		return failure.Usagef("--keep-partitions needs -f jsonl; in another format, %%p reads the partition")
	case o.KeepTopics && !o.asWritten():
		return failure.Usagef("--keep-topics needs -f jsonl; in another format, %%t reads the topic")
	case o.CSV && o.Tombstone && o.KeyColumn == "":
		return failure.Usagef("--tombstone with --csv needs --key-column NAME, the column with the keys to delete")
	case o.CSV && kept:
		return failure.Usagef("--csv cannot be combined with --unacked-file or --resume, because the rest of the input would lack the first row")
	case !o.CSV && (o.KeyColumn != "" || o.Separator != ""):
		return failure.Usagef("--key-column and --csv-separator need --csv")
	case o.Separator != "" && o.Separator != `\t` && (len(o.Separator) != 1 || strings.ContainsAny(o.Separator, "\"\r\n")):
		return failure.Usagef("--csv-separator %s: expected one character, or \\t", display.Clean(o.Separator))
	case !o.CSV && o.Format == command.FormatJSON:
		return failure.Usagef("-f json: produce needs one record per line: use -f jsonl, here and with `holdfast consume`")
	case !o.CSV && !o.asWritten() && command.WordFormat.MatchString(o.Format):
		return command.WordAsFormat(o.Format, "--csv and -f jsonl cannot be combined: one reads CSV, the other the output of `holdfast consume -f jsonl`")
	}
	return nil
}

// parser makes records of the source.
func (o inputOptions) parser(s *source, say func(format string, args ...any)) (recordParser, error) {
	switch {
	case o.CSV:
		comma := rune(0)
		if o.Separator == `\t` {
			comma = '\t'
		} else if o.Separator != "" {
			comma = rune(o.Separator[0])
		}
		return &csvParser{in: csvLines{lines: newLineReader(s)}, say: say, key: o.KeyColumn, comma: comma, deletes: o.Tombstone}, nil
	case o.asWritten():
		return &jsonlParser{lines: newLineReader(s), needsPartition: o.KeepPartitions, encodes: o.Encode.On, say: sayOnce(say),
			keepsTopics: o.KeepTopics, topic: o.Topic}, nil
	}
	p, err := kgo.NewRecordReader(s, o.Format)
	if err != nil {
		return nil, command.BadFormat(o.Format, err)
	}
	return p, nil
}

// template is what the flags give every record.
func (o inputOptions) template() (kgo.Record, error) {
	var r kgo.Record
	if o.Key != "" {
		r.Key = []byte(o.Key)
	}
	for _, h := range o.Headers {
		header, ok := produce.ParseHeader(h)
		if !ok {
			return r, failure.Usagef("-H %s: expected NAME:VALUE", h)
		}
		r.Headers = append(r.Headers, header)
	}
	return r, nil
}

// lines reports whether every record ends at the end of a line.
func (o inputOptions) lines() bool {
	return o.CSV || o.asWritten() || strings.HasSuffix(o.Format, `\n`) && !strings.HasSuffix(o.Format, `\\n`) || strings.HasSuffix(o.Format, "\n")
}

// plainLines are formats in which a line can only end after a field: fields with a
// size or a kind, and separators that hold the end of a line, let it stand inside one.
var plainLines = regexp.MustCompile(`^([^%\\\n{]|\\[tr]|%[a-z](\\n|\n)?)*$`)

// linesPerRecord is how many lines a record takes; 0: any number.
func (o inputOptions) linesPerRecord() int64 {
	if !o.lines() || o.CSV || o.asWritten() || !plainLines.MatchString(o.Format) {
		return 0
	}
	return int64(strings.Count(o.Format, `\n`) + strings.Count(o.Format, "\n"))
}

// sayOnce returns a function that passes each message to `say` only the first time, and stops after 100 messages.
func sayOnce(say func(format string, args ...any)) func(format string, args ...any) {
	const most = 100
	said := map[string]bool{}
	return func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !said[text] && len(said) < most {
			said[text] = true
			say("%s", display.Clean(text))
		}
	}
}

// input is one record with its place in the input.
type input struct {
	record     *kgo.Record
	start, end int64  // bytes of the kept input; meaningful with a ledger only
	where      string // for people: "line 7"
	from       int32  // the partition that a line of -f jsonl names; -1: none
	// decoded holds the fields that consume --decode has added to a line of -f jsonl.
	decoded recordjson.Decoding
	// separator and keyColumn describe the CSV file that the record comes from. They are zero for other input.
	separator rune
	keyColumn string
}

// source turns bytes into records and knows where each one begins and ends.
//
// The parser reads ahead as far as it is given bytes. Where every record ends
// with a line, the source hands out one line at a time, so that at the end of a
// record the parser holds nothing; otherwise, where places matter, one byte.
type source struct {
	in      io.Reader
	keep    *ledger  // where input is kept before it is handed out; may be nil
	pipe    *os.File // in, where it is a pipe that the ledger can empty by itself; may be nil
	parser  recordParser
	byLine  bool
	oneByte bool
	lines   int64                            // of every record; 0: any number
	say     func(format string, args ...any) // about the first bytes; nil once they came

	// skipsBlank is true if a blank line is no record. blanks counts the lines that were skipped.
	skipsBlank bool
	blanks     int
	hasText    bool // hasText is true once the current record has more than white space.
	// deletesKeys is true if each line is a key to delete, so that an empty line is no record.
	deletesKeys bool
	// mayEndBlank is true if blank lines at the end of the input cannot be the start of a record.
	mayEndBlank bool
	// partition is the value of -p if the format also has %p, and otherwise negative.
	partition int32

	// recordMax is the most input that one record may take, and recordBytes what the current one has taken.
	recordMax, recordBytes int

	// earlier is what an earlier run kept, and comes first; nil once it is read.
	earlier io.Reader

	chunk     []byte // read and not handed out
	buf       []byte
	handed    int64 // bytes handed out
	newlines  int64
	records   int64
	lastByte  byte
	ended     error // of in: io.EOF or an error
	keepFault error // the kept input could not be written
}

func newSource(in io.Reader, o inputOptions, keep *ledger, say func(format string, args ...any)) (*source, error) {
	if err := o.check(keep != nil); err != nil {
		return nil, err
	}
	s := &source{in: in, keep: keep, byLine: o.lines(), lines: o.linesPerRecord(), lastByte: '\n', buf: make([]byte, command.ChunkBytes),
		recordMax: recordInputMin}
	s.oneByte = !s.byLine && keep != nil
	s.deletesKeys = o.Tombstone && o.Format == `%k\n` && o.Key == "" && !o.CSV
	s.mayEndBlank = s.lines > 0 || strings.HasSuffix(o.Format, `{json}\n`)
	if s.partition = -1; !o.CSV && command.HasVerb(o.Format, "p") {
		s.partition = o.Partition
	}
	if keep != nil && strings.Contains(o.Format, "{re") {
		return nil, failure.Usagef("-f %s: a format with a regular expression cannot be combined with --unacked-file or --resume, because the end of a record is not known exactly", o.Format)
	}
	if o.lines() && (keep == nil || o.Text) {
		s.in = &command.Sniffer{In: in, Text: o.Text || o.CSV || o.asWritten(), Say: say}
	} else if keep != nil {
		s.pipe, s.say = pipeOf(in), say
	}
	if keep != nil && keep.resumed {
		s.earlier = keep.reader()
	}
	parser, err := o.parser(s, say)
	if err != nil {
		return nil, err
	}
	s.parser = parser
	return s, nil
}

// next returns the next record. io.EOF is the end of the input; any other error
// names the line.
func (s *source) next() (input, error) {
	in := input{start: s.handed, where: s.where(), from: -1}
	before := s.newlines
	var err error
	for s.hasText = false; ; s.blanks++ {
		s.recordBytes = 0
		in.record, err = s.parser.ReadRecord()
		if s.recordBytes > s.recordMax { // Whatever the parser has made of the start of a record must not be sent.
			return in, s.tooLong(in.where)
		}
		if err != nil || !s.skips(in.record) {
			break
		}
		in.where, before = s.where(), s.newlines
	}
	if s.mayEndBlank && !s.hasText && errors.Is(err, io.ErrUnexpectedEOF) {
		err = io.EOF // The input ends with blank lines.
	}
	in.end = s.handed
	if _, plain := s.parser.(*kgo.RecordReader); !plain {
		in.where = fmt.Sprintf("line %d", s.newlines) // blank lines, and the names of columns, are no records
	}
	if csv, ok := s.parser.(*csvParser); ok && isQuoteError(err) {
		in.where = fmt.Sprintf("line %d", csv.in.rowLine)
	}
	if err == nil {
		if s.lines > 0 && s.newlines-before > s.lines {
			// The parser looks for a separator past the end of the line, and would make
			// one record of two.
			return in, fmt.Errorf("input %s does not match the format given with -f; nothing from there on was sent", in.where)
		}
		if s.partition >= 0 && in.record.Partition != s.partition {
			return in, fmt.Errorf("input %s names partition %d, but -p names %d; remove -p, which %%p does not need; "+
				"nothing from there on was sent", in.where, in.record.Partition, s.partition)
		}
		if jsonl, copied := s.parser.(*jsonlParser); copied {
			in.from, in.decoded = in.record.Partition, jsonl.decoded
		}
		if csv, ok := s.parser.(*csvParser); ok {
			if in.separator = csv.comma; csv.at >= 0 {
				in.keyColumn = csv.header[csv.at]
			}
		}
		s.records++
		return in, nil
	}
	if s.keepFault != nil {
		return in, s.keepFault
	}
	if errors.Is(err, io.EOF) && (s.ended == nil || errors.Is(s.ended, io.EOF)) {
		return in, io.EOF
	}
	if s.ended != nil && !errors.Is(s.ended, io.EOF) {
		return in, fmt.Errorf("read the input: %w", s.ended)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the input ends in the middle of a record")
	}
	return in, fmt.Errorf("input %s: %w; nothing from there on was sent", in.where, err)
}

// A record's input may be several times its size, because JSON writes a byte with up to six characters. Within
// recordInputMin, a record that is too large for its topic is refused alone, and the input goes on.
const (
	recordInputMin    = 32 << 20
	recordInputMax    = 256 << 20
	recordInputFactor = 6
)

var errRecordTooLong = errors.New("the record is too long")

// fitTo raises the limit on a record's input for a topic that takes batches of so many bytes.
func (s *source) fitTo(batchBytes int) {
	s.recordMax = min(max(recordInputFactor*batchBytes, recordInputMin), recordInputMax)
}

// tooLong returns the error for a record that begins at `where` and exceeds recordMax.
func (s *source) tooLong(where string) error {
	what := "the record does not end"
	if _, plain := s.parser.(*kgo.RecordReader); !plain {
		where = fmt.Sprintf("line %d", s.newlines+1)
	}
	if csv, ok := s.parser.(*csvParser); ok && csv.in.cutRow {
		where, what = fmt.Sprintf("line %d", csv.in.rowLine), `a value starts with " and does not end`
	}
	return fmt.Errorf("input %s: %s within %s; nothing from there on was sent. Check the separators and quotes, or raise the "+
		"topic's max.message.bytes", where, what, units.Size(int64(s.recordMax)))
}

// skips reports whether the record that was just read is a blank line to leave out.
func (s *source) skips(r *kgo.Record) bool {
	return s.skipsBlank && !s.hasText || s.deletesKeys && len(r.Key) == 0
}

func (s *source) where() string {
	if s.byLine || s.oneByte {
		return fmt.Sprintf("line %d", s.newlines+1)
	}
	return fmt.Sprintf("record %d", s.records+1)
}

// Read hands bytes to the parser.
func (s *source) Read(p []byte) (int, error) {
	if s.recordBytes > s.recordMax {
		return 0, errRecordTooLong
	}
	if len(s.chunk) == 0 {
		if err := s.fill(); err != nil {
			return 0, err
		}
		if len(s.chunk) == 0 {
			// The last line lacks its end; the parser wants one, the file does not.
			s.lastByte = '\n'
			s.newlines++
			p[0] = '\n'
			return 1, nil
		}
	}
	n := min(len(p), len(s.chunk))
	if s.oneByte {
		n = 1
	}
	if s.byLine {
		if i := bytes.IndexByte(s.chunk[:n], '\n'); i >= 0 {
			n = i + 1
		}
	}
	copy(p, s.chunk[:n])
	s.newlines += int64(bytes.Count(s.chunk[:n], []byte{'\n'}))
	s.handed += int64(n)
	s.recordBytes += n
	s.hasText = s.hasText || len(bytes.TrimSpace(s.chunk[:n])) > 0
	s.lastByte = s.chunk[n-1]
	s.chunk = s.chunk[n:]
	return n, nil
}

// fill reads the next chunk and keeps it before anybody sees it. At the end of
// the input it returns io.EOF, or nil without a chunk where a line has to be ended.
func (s *source) fill() error {
	if s.keepFault != nil {
		return io.EOF
	}
	if s.earlier != nil {
		if err := s.readEarlier(); len(s.chunk) > 0 || err != nil {
			return err
		}
		if s.keep.complete && s.unfinishedLine() {
			return nil
		}
		if !s.keep.goesOn {
			return s.endEarlier()
		}
		s.earlier = nil
	}
	for s.ended == nil && len(s.chunk) == 0 {
		s.readChunk()
	}
	switch {
	case len(s.chunk) > 0:
		return nil
	case errors.Is(s.ended, io.EOF) && s.unfinishedLine():
		return nil
	}
	return s.ended
}

func (s *source) unfinishedLine() bool { return s.byLine && s.lastByte != '\n' }

// readEarlier reads on in what an earlier run kept. Nothing more is no error.
func (s *source) readEarlier() error {
	n, err := s.earlier.Read(s.buf)
	s.chunk = s.buf[:n]
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// endEarlier ends an input that was kept only. The process that kept it may have
// been killed in the middle of reading a record: what there is of it must not
// become a record that nobody ever wrote.
func (s *source) endEarlier() error {
	s.ended = io.EOF
	if s.unfinishedLine() {
		s.ended = fmt.Errorf("%s ends in the middle of %s, because the process that wrote it was killed; --continue reads the rest from stdin", s.keep.path, s.where())
	}
	return s.ended
}

// readAhead keeps what there is of the input before a broker was found: a pipe's
// bytes would be gone with a process that is killed while it waits.
func (s *source) readAhead() {
	if s.earlier == nil {
		s.readChunk()
	}
}

// readChunk reads what is there, and keeps it. What cannot be kept is handed out
// all the same: it would be lost for certain otherwise. Nothing is read after it.
func (s *source) readChunk() {
	if s.pipe != nil {
		n, err := s.keep.move(s.pipe, s.buf)
		if !errors.Is(err, errNoSplice) {
			s.took(n, err)
			return
		}
		s.pipe = nil
	}
	n, err := s.in.Read(s.buf)
	if n > 0 && s.keep != nil {
		s.keepFault = s.keep.append(s.buf[:n])
	}
	s.took(n, err)
}

func (s *source) took(n int, err error) {
	s.chunk = s.buf[:n]
	if s.say != nil && s.byLine && n > 0 { // kept input is not changed
		if notice := command.NoticeOf(s.chunk); notice != "" {
			s.say("%s", notice)
		}
		s.say = nil
	}
	switch {
	case err == nil:
	case errors.Is(err, io.EOF):
		s.ended = err
		if s.keep != nil {
			s.keep.end()
		}
	case s.pipe != nil && n > 0:
		s.keepFault = err
	default:
		s.ended = err
	}
}

// drain keeps what is left of the input without understanding it.
func (s *source) drain() error {
	for {
		s.handed += int64(len(s.chunk))
		s.chunk = nil
		s.lastByte = '\n' // no line has to be ended any more
		if s.ended != nil {
			return s.ended
		}
		if err := s.fill(); err != nil {
			return err
		}
		if len(s.chunk) == 0 {
			return io.EOF
		}
	}
}
