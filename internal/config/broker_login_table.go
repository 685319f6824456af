package config

import "holdfast/internal/protocol/kafka"

// brokerLoginTable defines the SASL authentication settings. Each setting can be overridden per listener.
var brokerLoginTable = perListener([]Key{
	{Name: "sasl.enabled.mechanisms", Type: List, Default: kafka.ScramSHA512 + "," + kafka.ScramSHA256, Importance: High, Travel: local,
		Doc: "How clients may log in on SASL_PLAINTEXT and SASL_SSL listeners: SCRAM-SHA-512, SCRAM-SHA-256, PLAIN, OAUTHBEARER, " +
			"GSSAPI (Kerberos)."},
	{Name: "sasl.jaas.config", Type: Password, NoDefault: true, Sensitive: true, Importance: Medium, Travel: local,
		Doc: "Users and passwords of PLAIN, as Kafka's PlainLoginModule has them, in listener.name.NAME.plain.sasl.jaas.config. Users " +
			"of the cluster can log in with PLAIN as well. In the line of OAUTHBEARER, the options ssl.truststore.* name the " +
			"authorities of the identity provider. In that of GSSAPI, keyTab and principal name the broker's Kerberos keys."},
	{Name: kerberosServiceKey, Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The service for which GSSAPI accepts tickets, such as kafka. By default it is the first part of the broker's principal."},
	{Name: KerberosRulesKey, Type: List, Default: "DEFAULT", Importance: Medium, Travel: local,
		Doc: "The rules that map a Kerberos principal to a user name. The first one that applies wins. DEFAULT takes the first part " +
			"of a principal of the default realm."},
	{Name: plainWithoutTLSKey, Type: Bool, Default: "false", Importance: Medium, Travel: local,
		Doc: "Allows PLAIN on SASL_PLAINTEXT listeners. Everybody who can read the network traffic then learns the passwords. " +
			"If it is not set, a listener allows PLAIN where a KAFKA_ variable asks for that mechanism."},
	{Name: "sasl.server.max.receive.size", Type: Int, Default: "65536", Most: loginMessageMax, Importance: Medium, Travel: local,
		Doc: "The largest message before a client has logged in, from 4 KiB to 512 KiB. While it is not set, a listener with " +
			"OAUTHBEARER or GSSAPI takes 512 KiB."},
	{Name: "sasl.server.callback.handler.class", Type: Class, NoDefault: true, Importance: Low, Travel: local,
		Doc: "Kafka's class that checks passwords or tokens. Only Kafka's own class for the mechanism is accepted."},
	{Name: "connections.max.reauth.ms", Type: Long, Default: "0", Importance: Medium, Travel: compared.affecting("long SASL sessions"),
		Doc: "How long a login is valid. Clients that know of it log in again on the same connection before it ends; others are " +
			"disconnected. 0 means as long as the connection."},
	{Name: "connection.failed.authentication.delay.ms", Type: Int, Default: "100", Most: failureDelayMax, Importance: Low, Travel: local,
		Doc: "How long the answer to a failed login is held back."},
	{Name: "sasl.oauthbearer.jwks.endpoint.url", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "Where the keys are that sign the tokens of OAUTHBEARER: an https or file URL of a JSON Web Key Set."},
	{Name: "sasl.oauthbearer.expected.audience", Type: List, Importance: Medium, Travel: local,
		Doc: "The accepted audiences. A token must have one of them in aud or, if it has no aud, as its client_id. OAUTHBEARER needs it."},
	{Name: "sasl.oauthbearer.expected.issuer", Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The issuer (iss) that a token must have. OAUTHBEARER needs it."},
	{Name: "sasl.oauthbearer.sub.claim.name", Type: String, Default: "sub", Importance: Low, Travel: local,
		Doc: "The claim of a token that has the name of the user."},
	{Name: GroupsClaimKey, Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "The claim of a token that lists the user's groups, for ACLs such as Group:payments. Dots lead into nested objects, " +
			"as in realm_access.roles. If this is not set, or a token has no complete list, every DENY for a group applies to the user."},
	{Name: GroupsOptionalKey, Type: Bool, Default: "false", Importance: Medium, Travel: local,
		Doc: "Whether a token without the groups claim means that the user is in no group, as with Keycloak. Every DENY for a group " +
			"still applies to a token that says that its list is incomplete."},
	{Name: "sasl.oauthbearer.clock.skew.seconds", Type: Int, Default: "30", Most: tokenSkewMax, Importance: Low, Travel: local,
		Doc: "How far the clocks of this broker and of the issuer may be apart."},
	{Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: Long, Default: "3600000", Importance: Low, Travel: local,
		Doc: "How often the keys of OAUTHBEARER are read again, once a minute at most."},
}, []ignoredKey{
	{principalKey, Class, "", "the user of a connection", defaultClassOnly},
	{validatorKey, Class, "", "the class that checks tokens", defaultClassOnly},
})

// GroupsClaimKey is the setting that names the claim with a user's groups.
const GroupsClaimKey = "sasl.oauthbearer.groups.claim.name"

// GroupsOptionalKey is the setting by which a token without the groups claim means no groups.
const GroupsOptionalKey = "sasl.oauthbearer.groups.claim.optional"

const plainWithoutTLSKey = "sasl.plain.without.encryption"

// These are the upper limits for the size of a SASL message (bytes), the delay after a failed authentication
// (milliseconds), and the clock skew for tokens (seconds). A larger configured value is treated as the limit.
const (
	loginMessageMax = 512 << 10
	failureDelayMax = 10_000
	tokenSkewMax    = 600
)
