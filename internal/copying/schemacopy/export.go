package schemacopy

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"holdfast/internal/protocol/schema"
)

// pagesMax limits the pages of one export. It is several times the number that a full registry needs.
const pagesMax = 2000

// Export fetches all pages of a Holdfast registry's export and returns them as one, ready for Merge. It has
// everything that the registry held when the call began and that the caller may see. `unless` may be the revision
// of an earlier export that hid nothing; if that is still current, the result only has IsUnchanged set.
func (ask Registry) Export(ctx context.Context, unless string) (all schema.Page, _ error) {
	query, seen := url.Values{"unless": {unless}}, map[schema.ID]bool{}
	bytes := 0
	for n := range pagesMax {
		var p schema.Page
		if err := ask.Do(ctx, http.MethodGet, schema.ExportRoute+"?"+query.Encode(), nil, &p); err != nil {
			return schema.Page{}, err
		}
		if p.Revision == "" {
			return schema.Page{}, errors.New("the answer is no page of an export")
		}
		if n == 0 {
			all.Revision, all.IsUnchanged = p.Revision, p.IsUnchanged
		}
		all.Subjects, all.Uses, all.Hidden = append(all.Subjects, p.Subjects...), append(all.Uses, p.Uses...), all.Hidden+p.Hidden
		for _, x := range p.Schemas {
			if !seen[x.ID] {
				all.Schemas, bytes = append(all.Schemas, x), bytes+x.Size()
			}
			seen[x.ID] = true
		}
		if bytes > BytesMax {
			return schema.Page{}, errTooLarge
		}
		if p.Next == "" {
			return all, nil
		}
		query = url.Values{"after": {p.Next}}
	}
	return schema.Page{}, errors.New("the export does not end")
}
