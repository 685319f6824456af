package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAzureStore(t *testing.T) {
	const base, secret = "url=azblob://backups/a/b/ azure.account=acme ", "c2VjcmV0"
	parse := func(text string) (Store, *ValueError) {
		settings := map[string]string{}
		for pair := range strings.FieldsSeq(text) {
			key, value, _ := strings.Cut(pair, "=")
			if _, _, isKnown := storeRow(StorePrefix + "old." + key); !isKnown {
				t.Fatalf("%s is not a setting of a store", key)
			}
			settings[StorePrefix+"old."+key] = value
		}
		return parseStore(settings, StorePrefix+"old.")
	}
	for _, login := range []string{"azure.account.key=" + secret, "azure.sas.token=" + secret, "azure.credentials.file=/f",
		"credentials=environment"} {
		s, refusal := parse(base + login)
		if refusal != nil || s.Azure.Container != "backups" || s.Prefix != "a/b" || s.Bucket != "" ||
			s.Endpoint != "https://acme.blob.core.windows.net" || strings.Contains(fmt.Sprintf("%v %#[1]v %v %#[2]v", s, s.Azure), secret) {
			t.Errorf("%s: got %v at %s, and the refusal %v", login, s.Azure, s.Endpoint, refusal)
		}
	}
	const key = "azure.account.key=" + secret + " "
	for text, says := range map[string]string{
		"":                                "exactly one",
		key + "azure.sas.token=" + secret: "exactly one",
		key + "credentials=environment":   "exactly one",
		key + "credentials=other":         "settings or environment",
		key + "url=azblob://backups?sig=" + secret: "azblob://CONTAINER/PREFIX",
		key + "url=azblob://backups/a?" + secret:   "azblob://CONTAINER/PREFIX",
		key + "url=azblob://":                      "azblob://CONTAINER/PREFIX",
		key + "url=https://store.test/backups":     "azblob://CONTAINER/PREFIX",
		key + "azure.account=":                     "name of the storage account",
		key + "azure.account=store.test/":          "name of the storage account",
		key + "s3.encryption=AES256":               "account's encryption",

		key + "azure.endpoint=https://store.test?sig=" + secret:    "without a token",
		"credentials=environment azure.endpoint=http://store.test": "https://",
	} {
		if _, refusal := parse(base + text); refusal == nil || !strings.Contains(refusal.Cause, says) ||
			strings.Contains(refusal.Error(), secret) {
			t.Errorf("%s: got the refusal %v, want %q", text, refusal, says)
		}
	}
	for _, name := range []string{"azure.account.key", "azure.sas.token"} {
		if _, k, _ := storeRow(StorePrefix + "old." + name); !k.Sensitive {
			t.Errorf("%s would be shown", name)
		}
	}
}

func TestCheck_HidesCredentialsInAStoresAddress(t *testing.T) {
	for key, value := range map[string]string{
		"archive.url":            "s3://key:secret@backups",
		"archive.store.old.url":  "azblob://backups?sig=secret",
		"archive.azure.endpoint": "https://store.test/?sig=secret",
		"archive.azure.account":  "AccountName=acme;AccountKey=secret",
	} {
		if f := judge(Setting{Key: key, Value: value}); f.Value != "" {
			t.Errorf("%s is shown as %q", key, f.Value)
		}
	}
}
