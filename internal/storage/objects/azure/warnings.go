package azure

import (
	"cmp"
	"context"
	"net/url"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"

	"holdfast/internal/storage/objects"
)

// rulesUnchecked is what the store says about its rules. They belong to Azure Resource Manager, which neither an
// account key nor a SAS token can ask.
const rulesUnchecked = "the storage account's lifecycle rules and versioning were not checked, because Azure's blob API does not show them"

// expiryNotice is how long before the expiry of a SAS token the warning begins.
const expiryNotice = 14 * 24 * time.Hour

// Rules implements objects.RuleReader.
func (s *store) Rules(ctx context.Context, archive string) (objects.Rules, error) {
	return objects.Rules{Unchecked: rulesUnchecked, Fee: s.fee(ctx, archive), Expiry: s.expiry()}, nil
}

// Warnings implements objects.Warner.
func (s *store) Warnings(ctx context.Context, archive string) []string {
	all := []string{rulesUnchecked + "; make sure that no rule deletes blobs below " + s.URL("") + " or moves them to the archive " +
		"tier, that soft delete is on for blobs and for containers, and that a rule deletes old versions"}
	if fee := s.fee(ctx, archive); fee != "" {
		all = append(all, fee+". "+objects.FeeAdvice)
	}
	if expiry := s.expiry(); expiry != "" {
		all = append(all, expiry+". "+objects.ExpiryAdvice)
	}
	return all
}

// fee returns objects.Rules.Fee. It looks at the archive's marker, which is the oldest blob, and so the first that a
// lifecycle rule moves.
func (s *store) fee(ctx context.Context, archive string) string {
	if archive == "" {
		return ""
	}
	name, tier := archive+"/"+objects.Marker, blob.AccessTierHot
	_ = s.try(ctx, "get", name, func(c *container.Client) error { // The check of the store reports an unreadable marker.
		out, err := c.NewBlobClient(s.Key(name)).GetProperties(ctx, nil)
		if out.AccessTier != nil {
			tier = blob.AccessTier(*out.AccessTier)
		}
		return err
	})
	if tier != blob.AccessTierCool && tier != blob.AccessTierCold {
		return ""
	}
	return "the container keeps blobs in the access tier " + string(tier) + ", which has retrieval fees"
}

// expiry returns objects.Rules.Expiry.
func (s *store) expiry() string {
	as, err := s.logins.current()
	if err != nil || !as.validity.endsSoon(s.env.Clock.Now()) {
		return ""
	}
	return "the store's SAS token is valid only until " + as.validity.until.UTC().Format("2006-01-02 15:04 UTC")
}

// validity is the period in which a SAS token works. A time is zero if the token does not state it, as with a stored
// access policy.
type validity struct{ from, until time.Time }

func validityOf(token url.Values) validity {
	p := sas.NewQueryParameters(token, false)
	v := validity{from: cmp.Or(p.StartTime(), p.SignedStart()), until: p.ExpiryTime()}
	if key := p.SignedExpiry(); !key.IsZero() && key.Before(v.until) { // A user delegation SAS ends with its key.
		v.until = key
	}
	return v
}

// endsSoon is true for at most the last quarter of the period, so that short-lived tokens that are renewed in time
// cause no warning.
func (v validity) endsSoon(now time.Time) bool {
	return !v.until.IsZero() && v.until.Sub(now) < min(expiryNotice, v.until.Sub(v.from)/4)
}
