package config

// SchemasListener is the name of the schema registry's listener in settings of single listeners:
// listener.name.schemas.ssl.keystore.location.
const SchemasListener = "SCHEMAS"

// SchemasListenKey opens it.
const SchemasListenKey = "schema.registry.listen"

var schemasTable = []Key{
	{Name: SchemasListenKey, Type: String, NoDefault: true, Importance: Medium,
		Doc: "HOST:PORT of the broker's own schema registry, such as 0.0.0.0:8081; https://HOST:PORT encrypts it. Empty: it has no port."},
}
