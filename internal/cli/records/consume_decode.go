package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/ops/schemainfo"
	"holdfast/internal/platform/units"
)

// recordDecoder decodes the keys and values of one run of consume.
type recordDecoder struct {
	app      *app
	registry *schemalookup.Client // registry is nil if no schema registry is configured.
	decoder  *decode.Decoder
	reader   *decode.Reader
	// keys and values are true if the output format prints that part. Only printed parts are decoded.
	keys, values   bool
	longsAsStrings bool
	undecoded      int
	warned         map[warningKey]bool
}

// warningKey identifies a decoding warning, so that it is printed only once for each topic, record part and cause.
type warningKey struct {
	topic, part string
	cause       decode.Cause
}

// newRecordDecoder builds the decoder from the flags. It runs before a group is joined, so that invalid .proto
// files and registry URLs fail early.
func (a *app) newRecordDecoder(o decodeOptions, format string) (_ *recordDecoder, err error) {
	options := decode.Options{Clock: a.Streams.Clock}
	if options.Key, options.Value, err = a.givenTypes(o); err != nil {
		return nil, err
	}
	if options.Registry, err = a.RegistryClient(); err != nil {
		return nil, err
	}
	d := a.decoderWith(options, format)
	d.longsAsStrings = o.longsAsStrings
	return d, nil
}

func (a *app) decoderWith(options decode.Options, format string) *recordDecoder {
	some, decoder := []byte("12345678"), decode.New(options)
	return &recordDecoder{app: a, registry: options.Registry, decoder: decoder, reader: decoder.Stream(decode.Limits{}),
		warned: map[warningKey]bool{}, keys: shows(format, &kgo.Record{Key: some}), values: shows(format, &kgo.Record{Value: some})}
}

// useCluster makes the decoder use the cluster's built-in schema registry, unless another registry is configured.
func (d *recordDecoder) useCluster(cl *kgo.Client) {
	d.reader = d.decoder.OrCluster(schemainfo.ForDecoding(cl), "").Stream(decode.Limits{})
}

// shows reports whether `format` prints r differently from an empty record, which means that it uses the part that
// r sets.
func shows(format string, r *kgo.Record) bool {
	if format == command.FormatJSON || format == command.FormatJSONL {
		return true
	}
	printed := func(r *kgo.Record) []byte {
		// Use a new formatter each time, because %i counts the records.
		f, err := kgo.NewRecordFormatter(command.OfKcat(format))
		if err != nil {
			return nil
		}
		return f.AppendRecord(nil, r)
	}
	return !bytes.Equal(printed(r), printed(&kgo.Record{}))
}

func (d *recordDecoder) close() {
	if d.registry != nil {
		d.registry.Close()
	}
	if d.undecoded > len(d.warned) {
		d.app.Talk("warning: %s printed as bytes; -f jsonl has the reason of each",
			units.PluralAs(d.undecoded, "key or value did not decode, and was", "keys and values did not decode, and were"))
	}
}

// record decodes r's key and value. It fails if the schema registry is unavailable, and r must then be neither
// printed nor committed.
func (d *recordDecoder) record(ctx context.Context, r *kgo.Record) (got decode.Results, _ error) {
	record := decode.Of(r)
	d.reader.SetLongsAsStrings(d.longsAsStrings)
	if d.values {
		got.Value = d.reader.Value(ctx, record)
	}
	if d.keys {
		got.Key = d.reader.Key(ctx, record)
	}
	if got.Value.Outcome == decode.Unavailable {
		return got, registryUnavailable(ctx, r, "value", got.Value)
	}
	if got.Key.Outcome == decode.Unavailable {
		return got, registryUnavailable(ctx, r, "key", got.Key)
	}
	d.warnUndecoded(r, "key", got.Key)
	d.warnUndecoded(r, "value", got.Value)
	return got, nil
}

// registryUnavailable returns the error that stops consume at record r when the schema registry is unavailable. It
// does not wrap the registry's error, which would be explained as a broker connection problem.
func registryUnavailable(ctx context.Context, r *kgo.Record, part string, got decode.Result) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	fix := "Run the command again when the registry answers."
	if e, ok := errors.AsType[*schemalookup.UnavailableError](got.Err); ok {
		switch e.Kind {
		case schemalookup.Refused:
			fix = "Set the login with -X " + schemalookup.LoginProperty + "=USER:PASSWORD, or -X " + schemalookup.TokenProperty + "=TOKEN."
		case schemalookup.Untrusted:
			fix = "Name the registry's certificate authority with -X " + schemalookup.CAProperty + "=FILE."
		}
	}
	return failure.WithFix(fmt.Errorf("decode the %s of topic %s partition %d offset %d with schema %s: %s",
		part, r.Topic, r.Partition, r.Offset, got.ID, display.Clean(got.Reason())),
		"%s This record and those behind it were neither printed nor committed.", fix)
}

func (d *recordDecoder) warnUndecoded(r *kgo.Record, part string, got decode.Result) {
	if got.Outcome != decode.Undecoded {
		return
	}
	d.undecoded++
	c := warningKey{r.Topic, part, got.Cause}
	if d.warned[c] {
		return
	}
	d.warned[c] = true
	d.app.Talk("warning: the %s of topic %s partition %d offset %d is printed as bytes: %s",
		part, r.Topic, r.Partition, r.Offset, whyUndecoded(r, part, got))
}

// whyUndecoded returns the reason why a key or value did not decode, with the flag that may help.
func whyUndecoded(r *kgo.Record, part string, got decode.Result) string {
	hint := ""
	switch {
	case part == "key" && len(r.Key) == 8:
		hint = "; if keys are numbers, use --key-type long"
	case got.Cause == decode.NoRegistry:
		hint = "; use --schema-registry URL"
	}
	return display.Clean(got.Reason()) + hint
}

// textOf returns what %k or %v prints: the decoded JSON if decoding succeeded, and otherwise the raw bytes.
func textOf(got decode.Result, raw []byte) []byte {
	if got.Outcome == decode.Decoded {
		return recordjson.EscapeC1(got.JSON)
	}
	return raw
}
