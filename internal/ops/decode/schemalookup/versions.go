package schemalookup

import (
	"context"
	"errors"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"
)

// Version describes one version of a subject.
type Version struct {
	ID     ID
	Number int
	Type   string
}

// Latest returns the latest version of a subject that is not deleted. The errors are those of Fetch.
func (c *Client) Latest(ctx context.Context, subject string) (Version, error) {
	a, err := c.get(ctx, "/subjects/"+url.PathEscape(subject)+"/versions/latest", live)
	if err != nil {
		return Version{}, err
	}
	if a.ID == 0 {
		return Version{}, c.unavailable(Failed, errors.New("its answer holds no schema id"))
	}
	return Version{ID: ID{Number: a.ID}, Number: a.Version, Type: a.schemaType()}, nil
}

// VersionOf returns the version of a subject that has the schema with this id, without its type. The error is
// ErrNotFound if no such version exists that is not deleted.
func (c *Client) VersionOf(ctx context.Context, subject string, id uint32) (Version, error) {
	found := Version{ID: ID{Number: id}}
	var uses []sr.SubjectVersion
	if err := c.getJSON(ctx, "/schemas/ids/"+found.ID.String()+"/versions", live, &uses); err != nil {
		return Version{}, err
	}
	for _, use := range uses {
		if found.Number = use.Version; use.Subject == subject {
			return found, nil
		}
	}
	return Version{}, ErrNotFound
}
