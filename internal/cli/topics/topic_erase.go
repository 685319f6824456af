package topics

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/cli/connect"
	"holdfast/internal/copying/erasure"
	"holdfast/internal/ops"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/eraser"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/leaders"
	"holdfast/internal/ops/position"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

const topicEraseLong = `With --key, the command reads the whole topic, shows the records with exactly that key, and asks.
It then writes a tombstone to each partition that has the key, and prints the command with which to
continue. A run with --cut-off writes no tombstone, so a value that was written again stays. In a
topic that is not compacted, it only names the trims that would delete the key.

The first run changes nothing if it finds a key nowhere, or if the keys belong to several Avro
records, Protobuf messages or JSON Schema titles. Choose among these with --key-type.

Without --key, first delete the records: with tombstones, "topic trim" or "topic purge". No key or
value is searched then.

Either way, it compacts the topic, removes trimmed segments, wipes the journals, and asks for a new
backup upload. It obeys every pause, and never deletes a restore point or a file that was set aside.
It lists each place that can still hold records that were deleted before the cut-off, with the time
or the command that ends it. You need permission to delete the records, and with --key also to read
and write them, and to read the topic's settings.

The exit status is 0 if nothing is left, 10 if something is left, and 11 if something could not be
checked or a similar key exists. It is 1 if the keys are refused.`

type topicErase struct {
	*App
	cutOff, keyFile      string
	keys, hexKeys, types []string
	check, decodes, yes  bool
	allowsMissing        bool
}

func (a *App) topicEraseCommand() *cobra.Command {
	o := &topicErase{App: a}
	cmd := &cobra.Command{Use: "erase NAME", Short: "Erase keys or the copies of deleted records, and list what is left",
		Args: command.ArgRange(1, 1), ValidArgsFunction: a.CompleteTopics, Long: topicEraseLong,
		Example: "  holdfast topic erase customers --key customer-1234\n  holdfast topic erase customers --key '{\"id\":1234}' --decode\n" +
			"  holdfast topic erase customers --check --cut-off 2027-01-08T10:30:00.000Z",
		RunE: command.Run(func(cmd *cobra.Command, args []string) error { return o.run(cmd, args[0]) })}
	f := cmd.Flags()
	f.StringArrayVar(&o.keys, "key", nil, "erase the records with exactly this key; may be repeated")
	f.StringArrayVar(&o.hexKeys, "key-hex", nil, "like --key, for a binary key such as a long, in hex")
	f.StringArrayVar(&o.types, "key-type", nil, "with --decode, only keys of this record, message or JSON Schema title; may be repeated")
	f.StringVar(&o.keyFile, "keys-file", "", "a text file with one key on each line, or - for stdin")
	f.BoolVar(&o.decodes, "decode", false, "compare keys that have a schema id as JSON, as consume --decode prints them")
	f.StringVar(&o.cutOff, "cut-off", "", "cover what was deleted before this time, which the first run prints (default: now)")
	f.BoolVar(&o.allowsMissing, "missing-ok", false, "go on if a key is found nowhere, because an earlier run has erased it")
	f.BoolVar(&o.check, "check", false, "list what is left, but change nothing")
	f.BoolVar(&o.check, "dry-run", false, "the same as --check")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	a.OutputFlag(cmd)
	a.ClientFlags(cmd)
	return cmd
}

func (o *topicErase) run(cmd *cobra.Command, topic string) (err error) {
	q := eraser.Request{Call: erasure.Call{Topic: topic, Step: erasure.Finish}, Types: o.types, AllowsMissing: o.allowsMissing}
	if len(o.types) > 0 && !o.decodes {
		return failure.Usagef("--key-type needs --decode")
	}
	if cmd.Flags().Changed("cut-off") {
		at, err := position.ParseTime(o.cutOff, o.Streams.Clock.Now())
		if err != nil {
			return failure.Usagef("--cut-off: %v", err)
		}
		q.CutOff = kafka.Timestamp(max(at.UnixMilli(), 1))
	}
	if o.check {
		q.Step = erasure.Check
	}
	if slices.ContainsFunc([]string{"key", "key-hex", "keys-file", "decode", "missing-ok"}, cmd.Flags().Changed) {
		q.Keys, err = o.allKeys()
		if err != nil {
			return err
		}
	}
	return o.AskAfter(cmd, func(ctx context.Context, adm *kadm.Client) error { return o.erase(ctx, adm, q) })
}

func (o *topicErase) erase(ctx context.Context, adm *kadm.Client, q eraser.Request) error {
	o.NoAnswerTimer.Stop() // Each call has its own limit.
	if o.decodes {
		registry, err := o.RegistryClient()
		if err != nil {
			return err
		}
		decoder := decode.New(decode.Options{Clock: o.Streams.Clock, Registry: registry})
		q.Decoder = decoder.OrCluster(schemainfo.ForDecoding(o.Client), "").Stream(decode.Limits{})
	}
	q.Confirm = func(found eraser.Found) error { return o.confirm(q.Topic, found) }
	q.Compact = func(ctx context.Context) { o.compactForErasure(ctx, adm, q.Topic) }
	r, err := eraser.Run(ctx, o.Conn, q)
	if err != nil {
		return err
	}
	o.addLastKeys(ctx, adm, &r.Report)
	err = o.Show(r, func(p *connect.Page, _ bool) { o.writeResult(p, q, r) })
	switch {
	case err != nil && !command.IsBrokenPipe(err):
		return err
	case r.Verdict == eraser.NotFound || r.Verdict == eraser.SeveralTypes:
		return command.Exit(command.ExitFailed)
	case r.Verdict == eraser.Unknown:
		return command.Exit(command.ExitUnknown)
	case !r.IsErased():
		return command.Exit(command.ExitBad)
	}
	return nil
}

// allKeys returns the keys of --key, --key-hex and the file, each once.
func (o *topicErase) allKeys() ([]string, error) {
	if slices.Contains(o.keys, "") {
		return nil, failure.Usagef("--key is empty")
	}
	keys := slices.Clone(o.keys)
	for _, digits := range o.hexKeys {
		key, err := hex.DecodeString(strings.TrimPrefix(digits, "0x"))
		if err != nil || len(key) == 0 {
			return nil, failure.Usagef("--key-hex %s: expected two hex digits for each byte, such as 000004d2", shell.Word(digits))
		}
		keys = append(keys, string(key))
	}
	if o.keyFile != "" {
		text, err := o.Streams.ReadText(o.keyFile, 16<<20)
		if err != nil {
			return nil, fmt.Errorf("--keys-file: %w", err)
		}
		keys = append(keys, slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" })...)
	}
	if len(keys) == 0 {
		return nil, failure.Usagef("no key is given: use --key KEY, or --keys-file with one key on each line")
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// confirm shows the records that get tombstones, and asks.
func (o *topicErase) confirm(topic string, found eraser.Found) error {
	err := o.Preview(o.yes, func(p *connect.Page, _ bool) {
		writeHits(p, found)
		if o.yes { // The result names the similar keys, and the doubts.
			return
		}
		writeSimilar(p, found.Similar)
		if len(found.Similar) > 0 {
			p.Line("To erase the similar keys too, answer no, and run `%s`.", withSimilar(o.again(topic, o.allowsMissing), found.Similar))
		}
		writeUnknown(p, found.Doubts)
	})
	if err != nil {
		return err
	}
	defer o.NoAnswerTimer.Stop() // The prompt starts it again.
	return o.Confirm(o.yes, fmt.Sprintf("Erasing these records of %s on %s cannot be undone.", topic, o.Target))
}

// compactForErasure only warns of a failure, because the report lists the replicas that are not compacted.
func (a *App) compactForErasure(ctx context.Context, adm *kadm.Client, topic string) {
	d, err := describeOne(ctx, adm, topic)
	if err == nil {
		_, _, err = a.compactTopic(ctx, d, topicCompact{skipsTransactions: true})
	}
	if err != nil && ctx.Err() == nil {
		a.Talk("warning: %s was not compacted: %v", topic, err)
	}
}

func describeOne(ctx context.Context, adm *kadm.Client, topic string) (kadm.TopicDetail, error) {
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	details, err := adm.ListTopicsWithInternal(ctx, topic)
	return details[topic], display.CmpOr(err, details[topic].Err)
}

// addLastKeys reads the keys of the tombstones that end a partition. A key that cannot be read is left out.
func (a *App) addLastKeys(ctx context.Context, adm *kadm.Client, r *erasure.Report) {
	if !slices.ContainsFunc(r.Places, func(p erasure.Place) bool { return p.Kind == erasure.LastTombstone }) {
		return
	}
	d, _ := describeOne(ctx, adm, r.Topic) // After an error there are no partitions to read.
	ctx, cancel := context.WithTimeout(ctx, ops.RequestTimeout)
	defer cancel()
	routes := leaders.PartitionsOf(d)
	for i, p := range r.Places {
		isOf := func(route leaders.Partition) bool {
			return slices.Contains(p.Partitions, kafka.PartitionIndex(route.Number))
		}
		at := slices.IndexFunc(routes, isOf)
		if p.Kind != erasure.LastTombstone || at < 0 {
			continue
		}
		f := leaders.Fetch{Partition: routes[at], From: int64(p.Offset), Bytes: 1}
		(&leaders.Reader{Client: a.Client}).Fetch(ctx, false, 0, &f)
		read, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: f.From}, &f.Got, kgo.DefaultDecompressor(), nil)
		if len(read.Records) > 0 && read.Records[0].Offset == f.From {
			r.Places[i].Key = strconv.Quote(string(read.Records[0].Key))
		}
	}
}

func writeHits(p *connect.Page, found eraser.Found) {
	header, hasTypes := []any{"KEY", "PARTITION", "VALUES", "LAST OFFSET"}, len(found.Types()) > 0
	if hasTypes {
		header = append(header, "TYPE", "SCHEMA ID")
	}
	var rows [][]any
	for _, h := range found.Hits {
		last := fmt.Sprint(h.Last)
		switch {
		case h.IsAborted:
			last += " (aborted)"
		case h.IsDeleted:
			last += " (tombstone)"
		}
		rows = append(rows, []any{shell.Word(h.Key), h.Partition, h.Values, last, display.Clean(h.Type), h.SchemaID}[:len(header)])
	}
	p.Grid(header, rows)
}

func writeSimilar(p *connect.Page, similar []eraser.Similar) {
	for _, k := range similar {
		p.Line("The key %s%s at offset %d of partition %d is similar to %s, and is not erased.", shell.Word(k.Key), ofTypes(k.Type),
			k.Offset, k.Partition, shell.Word(k.To))
	}
}

// ofTypes returns a text such as " of type Customer", or "" for no type.
func ofTypes(types ...string) string {
	if names := strings.Join(types, " or "); names != "" {
		return " of type " + display.Clean(names)
	}
	return ""
}

// withSimilar adds the similar keys to a command.
func withSimilar(c shell.Command, similar []eraser.Similar) shell.Command {
	isAdded := map[string]bool{}
	for _, k := range similar {
		switch {
		case isAdded[k.Stored]:
		case k.Key == k.Stored:
			c = c.With("--key", k.Key)
		default:
			c = c.With("--key-hex", k.Key)
		}
		isAdded[k.Stored] = true
	}
	return c
}

func (o *topicErase) writeResult(p *connect.Page, q eraser.Request, r eraser.Result) {
	if r.Tombstones > 0 {
		p.Line("Wrote %s.", units.Plural(r.Tombstones, "tombstone"))
		p.Line("")
	}
	if len(q.Keys) == 0 {
		writeErasure(p, r.Report)
		return
	}
	switch r.Verdict {
	case eraser.NothingLeft:
		names := make([]string, len(r.Keys))
		for i, key := range r.Keys {
			names[i] = shell.Word(key)
		}
		p.Line("Nothing is left of %s%s in %s: %s.", units.Plural(len(names), "key"), ofTypes(q.Types...), q.Topic,
			display.SomeNames(names))
		p.Line("At %s, no record had such a key, and no copy remained of those that were deleted before %s.",
			erasure.FormatCutOff(r.CheckedAt), erasure.FormatCutOff(r.CutOff))
		if q.CutOff != 0 || q.AllowsMissing {
			p.Line("This run cannot tell whether such a key ever existed.")
		}
		writeNotSeen(p, r.Report)
		return
	case eraser.NotFound, eraser.SeveralTypes:
		o.writeRefusal(p, q, r)
		return
	}
	if len(r.Hits) > 0 {
		p.Line("%s still has:", q.Topic)
		writeHits(p, r.Found)
		o.writeAdvice(p, q, r)
		p.Line("")
	}
	if len(r.Places) > 0 {
		p.Line("%s can still hold deleted records:", units.Plural(len(r.Places), "place"))
	}
	writePlaces(p, r.Report)
	o.writeSimilarAdvice(p, r)
	o.writeNext(p, r)
}

// writeRefusal says why the keys are refused, and what to do instead.
func (o *topicErase) writeRefusal(p *connect.Page, q eraser.Request, r eraser.Result) {
	if r.Verdict == eraser.SeveralTypes {
		writeHits(p, r.Found)
		p.Line("These keys have several types, and may belong to different things. Choose one, or repeat --key-type:")
		for _, name := range r.Found.Types() {
			p.Line("  `%s`", o.again(q.Topic, o.allowsMissing).With("--key-type", name))
		}
	}
	for _, key := range r.Missing {
		if o.decodes && !json.Valid([]byte(key)) {
			p.Line("Not found: %s. It is not JSON, and no key has these bytes.", shell.Word(key))
		} else {
			p.Line("Not found: %s%s.", shell.Word(key), ofTypes(q.Types...))
		}
	}
	writeUnknown(p, r.Unknown)
	o.writeSimilarAdvice(p, r)
	p.Line("No tombstone was written.")
	switch {
	case r.NeedsDecoder:
		o.writeNext(p, r)
	case len(r.Missing) > 0:
		p.Line("Correct each key that was not found, or leave it out. `%s` prints the keys.",
			shell.Holdfast("consume", q.Topic).With("-o", ":end", "--decode", "-f", `%k\n`))
		p.Line("If a key has been deleted already, `%s` removes its copies.", shell.Holdfast("topic erase", q.Topic))
	}
}

func (o *topicErase) writeSimilarAdvice(p *connect.Page, r eraser.Result) {
	if len(r.Similar) == 0 {
		return
	}
	writeSimilar(p, r.Similar)
	erase := o.again(r.Topic, o.mayLackKeys(r))
	if len(r.Missing) > 0 {
		erase = o.withDecoding(shell.Holdfast("topic erase", r.Topic))
	}
	p.Line("If the similar keys must go, erase them with `%s`, and continue as that run says.", withSimilar(erase, r.Similar))
	types := r.Found.Types()
	isOfOtherType := func(k eraser.Similar) bool { return k.Type != "" && !slices.Contains(types, k.Type) }
	if len(o.types) == 0 && slices.ContainsFunc(r.Similar, isOfOtherType) {
		p.Line("If they have another type than your keys, add --key-type with the type of yours.")
	}
}

// writeNext prints the command with which to continue.
func (o *topicErase) writeNext(p *connect.Page, r eraser.Result) {
	next := o.again(r.Topic, r.CutOff == 0 && o.mayLackKeys(r))
	if r.NeedsDecoder {
		next = next.With("--decode")
	}
	if r.CutOff != 0 {
		next = next.With("--cut-off", erasure.FormatCutOff(r.CutOff))
	}
	if o.check {
		p.Line("Ask again with `%s`, or leave out --check to continue the erasure.", next.With("--check"))
		return
	}
	p.Line("Continue with `%s`.", next)
}

// writeAdvice says what removes the records that the topic still has.
func (o *topicErase) writeAdvice(p *connect.Page, q eraser.Request, r eraser.Result) {
	if r.IsCompacted {
		isLive := func(h *eraser.Hit) bool { return !h.IsDeleted }
		if r.CutOff != 0 && slices.ContainsFunc(r.Hits, isLive) {
			p.Line("A key that does not end with a tombstone was written again, and gets none with this cut-off. `%s` erases it too.",
				o.again(r.Topic, o.mayLackKeys(r)))
		}
		return
	}
	p.Line("The topic is not compacted, so only retention or a trim deletes them, together with all older records:")
	var last int64
	for i, h := range r.Hits {
		last = max(last, h.Last)
		if i+1 < len(r.Hits) && r.Hits[i+1].Partition == h.Partition {
			continue
		}
		p.Line("  `%s` deletes offsets %d to %d, up to %s.", shell.Holdfast("topic trim", q.Topic).With("-p", h.Partition, "-o", last+1),
			h.LogStart, last, units.Plural(last+1-h.LogStart, "record"))
		last = 0
	}
}

// mayLackKeys reports whether a first run after this one may find keys gone. It does not if this run has refused them, or only looked.
func (o *topicErase) mayLackKeys(r eraser.Result) bool {
	isUntouched := r.Verdict == eraser.NotFound || r.Verdict == eraser.SeveralTypes || o.check && o.cutOff == ""
	return o.allowsMissing || !isUntouched
}

// again returns this command with only the flags that select the keys, and with --missing-ok if `allowsMissing`.
func (o *topicErase) again(topic string, allowsMissing bool) shell.Command {
	c := shell.Holdfast("topic erase", topic)
	for _, key := range o.keys {
		c = c.With("--key", key)
	}
	for _, digits := range o.hexKeys {
		c = c.With("--key-hex", digits)
	}
	if o.keyFile != "" {
		c = c.With("--keys-file", o.keyFile)
	}
	c = o.withDecoding(c)
	if allowsMissing {
		c = c.With("--missing-ok")
	}
	return c
}

func (o *topicErase) withDecoding(c shell.Command) shell.Command {
	for _, name := range o.types {
		c = c.With("--key-type", name)
	}
	if o.decodes {
		c = c.With("--decode")
	}
	return c
}

func writeErasure(p *connect.Page, r erasure.Report) {
	cutOff := erasure.FormatCutOff(r.CutOff)
	subject := fmt.Sprintf("records of %s that were deleted before %s", r.Topic, cutOff)
	if !r.Exists {
		p.Line("No topic is called %s now. If you have not deleted one, check the name.", r.Topic)
	}
	switch {
	case len(r.Places) > 0:
		p.Line("%s can still hold %s:", units.Plural(len(r.Places), "place"), subject)
	case len(r.Unknown) > 0:
		p.Line("It is unknown whether a copy is left of the %s.", subject)
	default:
		p.Line("No copy is left of the %s.", subject)
		for _, text := range r.Notes {
			p.Line("%s", text)
		}
		p.Line("This run erased no key, and searched for none. Consumers may still get the one that you mean: --key checks that.")
		writeNotSeen(p, r)
		return
	}
	writePlaces(p, r)
	p.Line("Ask again with `%s`.", shell.Holdfast("topic erase", r.Topic).With("--check", "--cut-off", cutOff))
}

func writeNotSeen(p *connect.Page, r erasure.Report) {
	p.Line("This command cannot see: %s.", strings.Join(r.NotSeen, "; "))
}

// writePlaces writes the places, and what could not be checked.
func writePlaces(p *connect.Page, r erasure.Report) {
	for i, first := range r.Places {
		hasHeading := func(place erasure.Place) bool { return place.Kind == first.Kind && place.Detail == first.Detail }
		if slices.ContainsFunc(r.Places[:i], hasHeading) {
			continue
		}
		p.Line("")
		p.Line("%s: %s", display.Clean(string(first.Kind)), display.Clean(first.Detail))
		for _, place := range r.Places[i:] {
			if hasHeading(place) {
				writePlace(p, place)
			}
		}
	}
	if len(r.Places) > 0 {
		p.Line("")
	}
	writeUnknown(p, r.Unknown)
}

func writeUnknown(p *connect.Page, unknown []string) {
	for _, text := range unknown {
		p.Line("Not checked: %s", text)
	}
}

func writePlace(p *connect.Page, place erasure.Place) {
	var where []string
	if len(place.Partitions) > 0 {
		where = append(where, numbered("partition", place.Partitions))
	}
	if len(place.Brokers) > 0 {
		where = append(where, numbered("broker", place.Brokers))
	}
	line := func(label, text string) {
		if text != "" {
			p.Line("  %-9s %s", label, display.Clean(text))
		}
	}
	line("where", strings.Join(where, " on "))
	line("key", place.Key)
	if place.Until > 0 { // The time is rounded up.
		line("until", "about "+time.UnixMilli(min(int64(place.Until), 1<<47)).Add(time.Minute).UTC().Format("2006-01-02 15:04 UTC"))
	}
	line("held up", place.Suspended)
	line("remedy", place.Remedy)
}

// numbered returns a text such as "partitions 0, 3 and 7 more".
func numbered[N ~int32](noun string, numbers []N) string {
	names := make([]string, len(numbers))
	for i, n := range numbers {
		names[i] = fmt.Sprint(n)
	}
	return units.Noun(len(names), noun) + " " + display.SomeNames(names)
}
