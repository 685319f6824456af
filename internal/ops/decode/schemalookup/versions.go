package schemalookup

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strconv"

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
func (c *Client) VersionOf(ctx context.Context, subject string, id ID) (Version, error) {
	if id.GUID != "" {
		return c.versionOfGUID(ctx, subject, id.GUID)
	}
	found := Version{ID: id}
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

// versionsSearchedMax limits how many of a subject's newest versions are searched for a GUID.
const versionsSearchedMax = 1000

// versionOfGUID searches the versions of a subject, because not every registry can list the ids of a GUID.
func (c *Client) versionOfGUID(ctx context.Context, subject, guid string) (Version, error) {
	path := "/subjects/" + url.PathEscape(subject) + "/versions"
	var numbers []int
	if err := c.getJSON(ctx, path, live, &numbers); err != nil {
		return Version{}, err
	}
	for _, number := range slices.Backward(numbers[max(0, len(numbers)-versionsSearchedMax):]) {
		if a, err := c.get(ctx, path+"/"+strconv.Itoa(number), live); err != nil || a.GUID == guid {
			return Version{ID: ID{Number: a.ID}, Number: number}, err
		}
	}
	return Version{}, ErrNotFound
}
