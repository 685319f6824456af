package config

import (
	"cmp"
	"path"
	"regexp"
	"strings"
)

// AzureScheme begins the URL of a store in Azure Blob Storage.
const AzureScheme = "azblob://"

// These are Azure's rules for the names of storage accounts and containers.
var (
	azureAccountName   = regexp.MustCompile(`^[a-z0-9]{3,24}$`)
	azureContainerName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
)

// AzureStore has the settings that only a store in Azure Blob Storage has. Such a store has exactly one source of
// credentials: AccountKey, SASToken, Store.CredentialsFile, or Store.FromEnvironment for workload identity.
type AzureStore struct {
	Account, Container   string
	AccountKey, SASToken string
}

// String returns only the names, so that printing an AzureStore never reveals credentials.
func (a AzureStore) String() string { return a.Account + "/" + a.Container }

// GoString returns only the names, so that %#v does not reveal credentials.
func (a AzureStore) GoString() string { return a.String() }

// parseAzureStore is parseStore for a URL that begins with AzureScheme.
func parseAzureStore(settings map[string]string, prefix string) (Store, *ValueError) {
	get := func(name string) string { return strings.TrimSpace(settings[prefix+name]) }
	refuse := func(name, cause string) (Store, *ValueError) {
		return Store{}, &ValueError{Key: prefix + name, Cause: cause}
	}
	s := Store{URL: get("url"), CAFile: get("azure.ca.file"), CredentialsFile: get("azure.credentials.file"),
		FromEnvironment: get("credentials") == "environment",
		Azure:           AzureStore{Account: get("azure.account"), AccountKey: get("azure.account.key"), SASToken: get("azure.sas.token")}}
	s.Azure.Container, s.Prefix, _ = strings.Cut(strings.TrimPrefix(s.URL, AzureScheme), "/")
	s.Prefix = strings.Trim(path.Clean("/"+s.Prefix), "/")
	s.Endpoint = strings.TrimRight(cmp.Or(get("azure.endpoint"), "https://"+s.Azure.Account+".blob.core.windows.net"), "/")
	switch {
	case !azureContainerName.MatchString(s.Azure.Container) || strings.ContainsAny(s.URL, `@?#\`):
		return refuse("url", "expected azblob://CONTAINER/PREFIX without an account or a token; the name of a container has 3 to 63 "+
			"lower-case letters, digits and hyphens")
	case !azureAccountName.MatchString(s.Azure.Account):
		return refuse("azure.account", "expected the name of the storage account, which has 3 to 24 lower-case letters and digits")
	case !isEndpoint(s.Endpoint):
		return refuse("azure.endpoint", "expected an address such as https://ACCOUNT.blob.core.usgovcloudapi.net, without a token")
	case !s.FromEnvironment && cmp.Or(get("credentials"), "settings") != "settings":
		return refuse("credentials", "expected settings or environment")
	case cmp.Or(get("s3.encryption"), "bucket") != "bucket" || get("s3.kms.key.id") != "":
		return refuse("s3.encryption", "an Azure container takes neither this nor a KMS key; set the storage account's encryption instead")
	case countTrue(s.Azure.AccountKey != "", s.Azure.SASToken != "", s.CredentialsFile != "", s.FromEnvironment) != 1:
		return refuse("url", "an Azure container needs exactly one of these: "+prefix+"azure.account.key; "+prefix+"azure.sas.token; "+
			prefix+"azure.credentials.file; "+prefix+"credentials=environment, for workload identity")
	case s.FromEnvironment && !strings.HasPrefix(s.Endpoint, "https://"):
		return refuse("azure.endpoint", "workload identity needs an address that begins with https://")
	}
	return s, nil
}
