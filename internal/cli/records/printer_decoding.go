package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/connect"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/schemalookup"
)

// Decoding returns a function that prints a record after decoding it as `consume --decode` does. Call `end`
// afterwards; it reports how many keys and values failed to decode.
func (p *Printer) Decoding(ctx context.Context, with *connect.App, schemas *schemalookup.Client) (each func(*kgo.Record) error,
	end func()) {
	d := (&app{App: with}).decoderWith(decode.Options{Clock: with.Streams.Clock, Registry: schemas}, p.name)
	return func(r *kgo.Record) error {
		decoded, err := d.record(ctx, r)
		if err != nil {
			return err
		}
		return p.print(r, decoded)
	}, d.close
}
