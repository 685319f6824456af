package config

// SchemasListener is the listener name under which the built-in schema registry appears in per-listener settings,
// such as listener.name.schemas.ssl.keystore.location.
const SchemasListener = "SCHEMAS"

// SchemasListenKey is the setting that enables the listener of the built-in schema registry and gives its address.
const SchemasListenKey = "schema.registry.listen"

var schemasTable = []Key{
	{Name: SchemasListenKey, Type: String, NoDefault: true, Importance: Medium, Travel: local,
		Doc: "HOST:PORT of the broker's own schema registry, such as 0.0.0.0:8081; https://HOST:PORT encrypts it. Empty: it has no port."},
}
