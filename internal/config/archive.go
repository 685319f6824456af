package config

import (
	"cmp"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"holdfast/internal/platform/shell"
)

// These are the keys of the settings for the archive, the cluster's continuous backup.
const (
	ArchiveURLKey      = "archive.url"
	ArchiveIntervalKey = "archive.interval.ms"
	ArchiveHistoryKey  = "archive.history.ms"
	ArchiveEnableKey   = "archive.enable" // a topic setting

	ArchiveReadBytesKey    = "archive.read.bytes.per.second"
	ArchiveReadRequestsKey = "archive.read.requests.per.second"
	ArchiveScrubKey        = "archive.scrub.interval.ms"
	ArchiveSettleKey       = "archive.settle.ms"

	// StorePrefix is the key prefix of additional backup stores, which are used only for restores:
	// archive.store.NAME.url, and so on.
	StorePrefix = "archive.store."

	archivePrefix = "archive."
)

var encryptions = []string{"bucket", "AES256", "aws:kms"}

// storeTable defines the settings that give the location and the credentials of a backup store.
var storeTable = []Key{
	{Name: ArchiveURLKey, Type: String, NoDefault: true, Importance: High, Travel: local,
		Doc: "Where backups go: a directory that every broker and controller has mounted, such as /mnt/backups, " +
			"s3://BUCKET/PREFIX, or azblob://CONTAINER/PREFIX. `holdfast archive init` begins them."},
	{Name: "archive.s3.endpoint", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The address of a store that is not Amazon's, such as https://minio.example.com:9000."},
	{Name: "archive.s3.region", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The region of the bucket. Without it, that of archive.credentials=environment applies, or us-east-1."},
	{Name: "archive.s3.addressing", Type: String, Default: "auto", Rule: oneOf("auto", "path", "host"), Importance: Low, Travel: local,
		Doc: "Whether the bucket's name goes into the path or into the host name; auto means the path if there is an endpoint."},
	{Name: "archive.s3.access.key.id", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "The access key for the bucket."},
	{Name: "archive.s3.secret.access.key", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "The secret of archive.s3.access.key.id."},
	{Name: "archive.s3.credentials.file", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "A file in the form of ~/.aws/credentials, whose profile default has the keys instead. It is read again every minute."},
	{Name: "archive.s3.ca.file", Type: String, NoDefault: true, Importance: Low, Travel: local,
		Doc: "A PEM file with the CAs that sign the endpoint's certificate, instead of the system's."},
	{Name: "archive.s3.encryption", Type: String, Default: "bucket", Rule: oneOf(encryptions...), Importance: Medium, Travel: local,
		Doc: "The server-side encryption that each upload asks for, as a bucket's policy may demand. With bucket it asks for none, " +
			"and the bucket's default applies."},
	{Name: "archive.s3.kms.key.id", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The id, ARN or alias of the key for archive.s3.encryption=aws:kms. Without it, the store chooses the key."},
	{Name: "archive.azure.account", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The Azure storage account that has the container of archive.url."},
	{Name: "archive.azure.endpoint", Type: String, NoDefault: true, Importance: Low, Travel: local,
		Doc: "The address of the account's blob service, if it is not https://ACCOUNT.blob.core.windows.net."},
	{Name: "archive.azure.account.key", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "An access key of the storage account."},
	{Name: "archive.azure.sas.token", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "A SAS token for the container, instead of a key. It needs the permissions to read, write, delete and list."},
	{Name: "archive.azure.credentials.file", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "A file that has the account key or the SAS token instead, and nothing else. It is read again every minute."},
	{Name: "archive.azure.ca.file", Type: String, NoDefault: true, Importance: Low, Travel: local,
		Doc: "A PEM file with the CAs that sign the certificates of the endpoint and of Microsoft Entra ID, instead of the system's."},
	{Name: "archive.credentials", Type: String, Default: "settings", Rule: oneOf("settings", "environment"), Importance: Medium,
		Travel: local,
		Doc: "Where the keys come from. environment looks where AWS's tools do, also for the role of a pod, a task or an instance. " +
			"For Azure, environment means workload identity. With settings, no metadata address is ever asked."},
}

const uploadRateKey = "remote.log.manager.copy.max.bytes.per.second"

var archiveTable = []Key{
	{Name: ArchiveIntervalKey, Type: Long, Default: "900000", Rule: between(1000, 86_400_000), Importance: Medium, Dynamic: true,
		Travel: compared,
		Doc:    "How often a restore point is made. The value on the controller applies."},
	{Name: ArchiveHistoryKey, Type: Long, Default: "259200000", Rule: between(0, 31_536_000_000), Importance: High, Dynamic: true,
		Travel: compared,
		Doc: "How long a restore point is kept after the next verified restore point was stored, for the whole cluster. " +
			"Deleted records stay in the store so long."},
	{Name: ArchiveReadBytesKey, Type: Long, Default: "67108864", Rule: between(65_536, 1<<40), Importance: Medium, Dynamic: true,
		Travel: compared,
		Doc: "The most bytes per second that each broker reads from the store to verify and scrub backups. If unset, " +
			"verification exceeds the default while it has a backlog."},
	{Name: ArchiveReadRequestsKey, Type: Long, Default: "100", Rule: between(1, 100_000), Importance: Low, Dynamic: true, Travel: compared,
		Doc: "The most requests per second that each broker sends to the store to verify and scrub backups. If unset, " +
			"verification exceeds the default while it has a backlog."},
	{Name: ArchiveScrubKey, Type: Long, Default: "604800000", Rule: between(1000, 31_536_000_000), Importance: Medium, Dynamic: true,
		Travel: compared,
		Doc:    "How often all objects of the kept restore points are downloaded and checked again. The value on the controller applies."},
	{Name: ArchiveSettleKey, Type: Long, Default: "120000", Rule: between(0, 3_600_000), Importance: Low, Dynamic: true, Travel: compared,
		Doc: "How old a restore point must be before it is read back, in a cluster with tiered topics. The wait lets a store that does " +
			"not sync write its cache to disk before records leave the brokers' disks. The value on the controller applies."},
}

// Archive holds the backup settings.
type Archive struct {
	Interval, History, ScrubInterval time.Duration
	// Settle is how old a restore point must be before it is read back, if the cluster has tiered partitions.
	Settle time.Duration
	// ReadBytes and ReadRequests limit how many bytes and requests per second one broker may use to verify and
	// scrub backups.
	ReadBytes, ReadRequests int64
	// IsReadBytesSet and IsReadRequestsSet are true if the operator has set the limit. A backlog may exceed a default.
	IsReadBytesSet, IsReadRequestsSet bool
	// UploadBytes limits the bytes per second that one broker uploads. Below 1, there is no limit.
	UploadBytes int64

	stores map[string]Store
}

// Store returns the backup store with the given name, and whether that store is configured. The empty name selects
// the store of archive.url.
func (a Archive) Store(name string) (Store, bool) {
	s, ok := a.stores[name]
	return s, ok
}

// Stores returns the sorted names of all configured backup stores. The store of archive.url has the empty name and
// comes first.
func (a Archive) Stores() []string { return slices.Sorted(maps.Keys(a.stores)) }

// Store describes the location of a backup archive, which is a directory, an S3 bucket or an Azure container, and
// how to access it.
type Store struct {
	URL       string // URL is the location as configured. The URL contains no secret.
	Directory string

	Bucket, Prefix   string // Prefix has no leading or trailing slash.
	Endpoint, Region string
	PathStyle        bool
	CAFile           string
	// Encryption is the S3 server-side encryption that each upload requests (AES256 or aws:kms), or empty to
	// request none. KMSKey is the optional key id for aws:kms.
	Encryption, KMSKey string

	// A bucket has exactly one source of credentials: AccessKey with SecretKey, CredentialsFile, or
	// FromEnvironment.
	AccessKey, SecretKey string
	CredentialsFile      string
	FromEnvironment      bool

	// Azure is set for an Azure container, which also uses Prefix, Endpoint and CAFile. Bucket is then empty.
	Azure AzureStore
}

// String returns only the URL, so that printing a Store never reveals credentials.
func (s Store) String() string { return s.URL }

// GoString returns only the URL, so that %#v does not reveal credentials.
func (s Store) GoString() string { return s.URL }

// ParseStore parses the backup store of archive.url from a map of broker settings, and ignores unrelated settings.
// A returned error is a *ValueError.
func ParseStore(settings map[string]string) (Store, error) {
	s, refusal := parseStore(settings, archivePrefix)
	if refusal != nil {
		return s, refusal
	}
	return s, nil
}

// parseStore parses the backup store whose settings begin with `prefix`. The returned error never quotes a value,
// because an invalid value may contain a secret.
func parseStore(settings map[string]string, prefix string) (Store, *ValueError) {
	get := func(name string) string { return strings.TrimSpace(settings[prefix+name]) }
	refuse := func(name, cause string) (Store, *ValueError) {
		return Store{}, &ValueError{Key: prefix + name, Cause: cause}
	}
	if strings.HasPrefix(get("url"), AzureScheme) {
		return parseAzureStore(settings, prefix)
	}
	s := Store{URL: get("url"), Endpoint: get("s3.endpoint"), Region: get("s3.region"), CAFile: get("s3.ca.file"),
		AccessKey: get("s3.access.key.id"), SecretKey: get("s3.secret.access.key"), CredentialsFile: get("s3.credentials.file"),
		FromEnvironment: get("credentials") == "environment", KMSKey: get("s3.kms.key.id")}
	if asked := get("s3.encryption"); asked != "bucket" {
		s.Encryption = asked
	}
	addressing := cmp.Or(get("s3.addressing"), "auto")
	s.PathStyle = addressing == "path" || addressing == "auto" && s.Endpoint != ""
	if dir := strings.TrimPrefix(s.URL, "file://"); strings.HasPrefix(dir, "/") {
		if s.Encryption+s.KMSKey != "" {
			return refuse("s3.encryption", "a directory takes neither this nor a KMS key; encrypt its volume instead")
		}
		s.Directory = path.Clean(dir)
		return s, nil
	}
	rest, isBucket := strings.CutPrefix(s.URL, "s3://")
	s.Bucket, s.Prefix, _ = strings.Cut(rest, "/")
	s.Prefix = strings.Trim(path.Clean("/"+s.Prefix), "/")
	logins := countTrue(s.AccessKey+s.SecretKey != "", s.CredentialsFile != "", s.FromEnvironment)
	switch {
	case !isBucket || s.Bucket == "" || strings.ContainsAny(s.Bucket, "@:?# ") || strings.ContainsAny(rest, "@?#"):
		return refuse("url", "expected an absolute path such as /mnt/backups, s3://BUCKET/PREFIX or azblob://CONTAINER/PREFIX, "+
			"without keys or options")
	case s.Endpoint != "" && !isEndpoint(s.Endpoint):
		return refuse("s3.endpoint", "expected an address such as https://minio.example.com:9000, without keys")
	case !slices.Contains([]string{"auto", "path", "host"}, addressing):
		return refuse("s3.addressing", "expected auto, path or host")
	case !slices.Contains([]string{"", "settings", "environment"}, get("credentials")):
		return refuse("credentials", "expected settings or environment")
	case s.Encryption != "" && !slices.Contains(encryptions, s.Encryption):
		return refuse("s3.encryption", "expected bucket, AES256 or aws:kms")
	case s.KMSKey != "" && s.Encryption != "aws:kms":
		return refuse("s3.kms.key.id", "it needs "+prefix+"s3.encryption=aws:kms")
	case logins != 1 || (s.AccessKey == "") != (s.SecretKey == ""):
		return refuse("url", "a bucket needs exactly one of these: "+prefix+"s3.access.key.id with "+prefix+"s3.secret.access.key; "+
			prefix+"s3.credentials.file; "+prefix+"credentials=environment, for a cloud role")
	}
	return s, nil
}

// isEndpoint reports whether `text` is an HTTP or HTTPS address without credentials or options.
func isEndpoint(text string) bool {
	endpoint, err := url.Parse(text)
	return err == nil && (endpoint.Scheme == "http" || endpoint.Scheme == "https") && endpoint.Hostname() != "" &&
		!strings.ContainsAny(text, "@?#")
}

func countTrue(all ...bool) int {
	return len(slices.DeleteFunc(all, func(is bool) bool { return !is }))
}

// mayHoldStoreSecret reports whether a setting of a store looks as if credentials were pasted into it, such as a URL
// with a password or a SAS token, or a connection string.
func mayHoldStoreSecret(s Setting) bool {
	return strings.HasPrefix(s.Key, archivePrefix) && strings.ContainsAny(s.Value, "@?=")
}

// storeRow splits a key of the form archive.store.NAME.PROPERTY, and returns NAME and the storeTable entry of
// PROPERTY. The result `ok` is false for any other key.
func storeRow(key string) (name string, _ Key, ok bool) {
	rest, ok := strings.CutPrefix(key, StorePrefix)
	name, property, _ := strings.Cut(rest, ".")
	i := slices.IndexFunc(storeTable, func(k Key) bool { return k.Name == archivePrefix+property })
	if !ok || i < 0 || !linkName.MatchString(name) {
		return "", Key{}, false
	}
	return name, storeTable[i], true
}

func (b *Broker) fillArchive(v map[string]Value) (refused []*ValueError) {
	b.Archive = Archive{Interval: millis(v[ArchiveIntervalKey].Int), History: millis(v[ArchiveHistoryKey].Int), stores: map[string]Store{},
		ScrubInterval: millis(v[ArchiveScrubKey].Int), ReadBytes: v[ArchiveReadBytesKey].Int, ReadRequests: v[ArchiveReadRequestsKey].Int,
		Settle: millis(v[ArchiveSettleKey].Int), UploadBytes: v[uploadRateKey].Int}
	_, _, b.Archive.IsReadBytesSet = b.layers.lookup(ArchiveReadBytesKey)
	_, _, b.Archive.IsReadRequestsSet = b.layers.lookup(ArchiveReadRequestsKey)
	prefixes := map[string]string{}
	if strings.TrimSpace(b.layers.static[ArchiveURLKey]) != "" {
		prefixes[""] = archivePrefix
	}
	for key := range b.layers.static {
		if name, _, ok := storeRow(key); ok {
			prefixes[name] = StorePrefix + name + "."
		}
	}
	for _, name := range slices.Sorted(maps.Keys(prefixes)) {
		if s, refusal := parseStore(b.layers.static, prefixes[name]); refusal != nil {
			refused = append(refused, refusal)
		} else {
			b.Archive.stores[name] = s
		}
	}
	// Allow only a cluster-wide value. Otherwise the configuration file of one controller could expire every
	// restore point.
	if text := b.layers.static[ArchiveHistoryKey]; text != "" {
		refused = append(refused, &ValueError{Key: ArchiveHistoryKey, Value: clip(text), Cause: "the whole cluster shares it: run " +
			"`" + shell.Holdfast("cluster config set", ArchiveHistoryKey+"="+clip(text)).String() + "` while the cluster is running"})
	}
	return refused
}

// ArchivedDefaults returns the effective topic defaults that decide which records a topic retains and accepts.
// Restore points store these defaults so that a restore can preserve them.
func (b *Broker) ArchivedDefaults() map[string]string {
	defaults := map[string]string{}
	for _, d := range b.DescribeTopic(nil, 1, MirroredKeys(false)...) {
		if d.Value != nil {
			defaults[d.Key.Name] = *d.Value
		}
	}
	return defaults
}
