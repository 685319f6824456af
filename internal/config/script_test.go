package config

import (
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// container describes a run of the container image: its environment variables, files and volumes.
type container struct {
	env     string // whitespace-separated NAME=value pairs
	more    []string
	file    string // replaces the image's configuration file
	files   map[string]string
	volumes []string
}

const unreadable = "unreadable"

func (c container) sources(t *testing.T) Sources {
	t.Helper()
	text := ImageSettings
	if c.file != "" {
		text = c.file
	}
	file, err := ParseProperties([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return Sources{File: file, Env: append(strings.Fields(c.env), c.more...), Hostname: "box",
		OnVolume: func(dir string) bool { return slices.Contains(c.volumes, dir) },
		ReadFile: func(name string) ([]byte, error) {
			switch text, ok := c.files[name]; {
			case !ok:
				return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
			case text == unreadable:
				return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrPermission}
			default:
				return []byte(text), nil
			}
		}}
}

// want loads the configuration and compares the output of `show` with `want`. If `want` begins with "!", loading
// must fail with a single error that contains the rest.
func (c container) want(t *testing.T, want string, show func(*Broker, []Warning) string) {
	t.Helper()
	b, warnings, err := Load(c.sources(t))
	if strings.Contains(fmt.Sprint(warnings, err), "hunter2") {
		t.Errorf("%+v shows a password: %v, %v", c, warnings, err)
	}
	part, refused := strings.CutPrefix(want, "!")
	switch {
	case refused && (err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "\n")):
		t.Errorf("%+v:\n got %v\nwant one refusal with %q", c, err, part)
	case refused:
		if !slices.ContainsFunc(CheckWithEnv(c.sources(t)), func(f Finding) bool { return f.Verdict == VerdictRefused }) {
			t.Errorf("%+v: the check does not show %v", c, err)
		}
	case err != nil:
		t.Errorf("%+v: %v", c, err)
	case show(b, warnings) != want:
		t.Errorf("%+v:\n got %s\nwant %s", c, show(b, warnings), want)
	}
}

func TestScript_Listeners(t *testing.T) {
	show := func(b *Broker, _ []Warning) string {
		var all []string
		for _, l := range b.Listeners {
			all = append(all, fmt.Sprintf("%s %s as %s", l.Protocol, l.Bind, l.Advertised))
			if second, ok := b.Container.SecondAddresses[l.Name]; ok {
				all = append(all, "also "+second.String())
			}
		}
		return strings.Join(all, ", ")
	}
	const two = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT " +
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,HOST://localhost:9092 "
	const other = "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092 "
	const controller = "KAFKA_PROCESS_ROLES=controller KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_LISTENERS=CONTROLLER://:9093"
	for _, c := range []struct {
		container
		want string
	}{
		{container{env: two}, "PLAINTEXT :29092 as kafka:29092, PLAINTEXT :9092 as localhost:9092"},
		{container{env: two + "KAFKA_LISTENERS="}, "PLAINTEXT :29092 as kafka:29092, PLAINTEXT :9092 as localhost:9092"},
		{container{env: two, file: "a=b"}, "PLAINTEXT 127.0.0.1:29092 as kafka:29092, PLAINTEXT 127.0.0.1:9092 as localhost:9092"},
		{container{env: two + "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SASL_PLAINTEXT,HOST:PLAINTEXT"},
			"SASL_PLAINTEXT :29092 as kafka:29092, PLAINTEXT :9092 as localhost:9092"},
		{container{env: two + "KAFKA_LISTENERS=PLAINTEXT://:29092"}, "!advertised.listeners=HOST: no listener has that name"},
		{container{env: other, file: "listeners=SASL_PLAINTEXT://:9092"}, "!no listener has that name"},
		{container{env: "KAFKA_ADVERTISED_LISTENERS=B://a:1",
			file: "listeners=PLAINTEXT://:9092\nlistener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,B:PLAINTEXT"},
			"!no listener has that name"},
		{container{env: "KAFKA_ADVERTISED_LISTENERS=A://kafka:9092,B://localhost:9092"},
			"!port 9092; give each its own in KAFKA_LISTENERS"},
		{container{env: other}, "PLAINTEXT :9092 as localhost:29092, also :29092"},
		{container{env: other + "KAFKA_LISTENERS=PLAINTEXT://:9092"}, "PLAINTEXT :9092 as localhost:29092"},
		{container{env: other, file: "listeners=PLAINTEXT://:9092"}, "PLAINTEXT :9092 as localhost:29092"},
		{container{env: "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:9092"}, "PLAINTEXT :9092 as box:9092"},
		{container{env: controller + " KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT"}, "PLAINTEXT :9093 as box:9093"},
		{container{env: controller + ",SASL_PLAINTEXT://:9094"}, "!does not name listener CONTROLLER"},
		{container{env: "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093,3@c:9093"}, "!the variable for bootstrap is KAFKA_BOOTSTRAP"},
		{container{more: []string{"KAFKA_LISTENERS=PLAINTEXT://:1,\\\n   SASL_PLAINTEXT://:2"}},
			"PLAINTEXT :1 as box:1, SASL_PLAINTEXT :2 as box:2"},
		{container{more: []string{`KAFKA_LISTENERS=PLAINTEXT://:1, \ SASL_PLAINTEXT://:2`}},
			"PLAINTEXT :1 as box:1, SASL_PLAINTEXT :2 as box:2"},
		{container{files: map[string]string{mountedSettings: "listeners=SASL_PLAINTEXT://:1"}}, "SASL_PLAINTEXT :1 as box:1"},
		{container{files: map[string]string{mountedSettings: "\nlisteners=x"}}, "!" + mountedSettings + ":2: listeners"},
		{container{files: map[string]string{mountedSettings: unreadable}}, "!user 65532"},
		{container{files: map[string]string{"/bitnami/kafka/config/server.properties": ""}}, "!mount it at " + mountedSettings},
	} {
		c.container.want(t, c.want, show)
	}
}

// The cluster IDs derived from these variables are stored in data directories, so the derivation must never change.
func TestScript_ClusterID(t *testing.T) {
	for variable, want := range map[string]string{
		"CLUSTER_ID=my-cluster":             "TL_OyWywwDfaxBGw9NShvw",
		"KAFKA_KRAFT_CLUSTER_ID=my-cluster": "TL_OyWywwDfaxBGw9NShvw",
		"CLUSTER_ID=0123456789_-abcdefghiA": "0123456789_-abcdefghiA",
	} {
		container{env: variable}.want(t, want, func(b *Broker, _ []Warning) string { return b.ClusterID })
	}
}

func TestScript_Stores(t *testing.T) {
	show := func(b *Broker, _ []Warning) string {
		tls := b.Listeners[0].TLS
		return strings.Join(strings.Fields(strings.Join([]string{tls.Keystore.Location, tls.Keystore.Password, tls.Keystore.KeyPassword,
			tls.Keystore.Key, tls.Keystore.Chain, string(tls.ClientAuth), tls.Truststore.Location, tls.Truststore.Password}, " ")), " ")
	}
	const (
		ssl   = "KAFKA_ADVERTISED_LISTENERS=SSL://a:1 "
		named = ssl + "KAFKA_SSL_KEYSTORE_FILENAME=k KAFKA_SSL_KEYSTORE_CREDENTIALS=kc KAFKA_SSL_KEY_CREDENTIALS=c " +
			"KAFKA_SSL_TRUSTSTORE_FILENAME=t KAFKA_SSL_TRUSTSTORE_CREDENTIALS=tc "
		certs    = "/opt/bitnami/kafka/config/certs/kafka."
		keystore = certs + "keystore.jks pw pw "
		trust    = " " + certs + "truststore.jks pw"
		bitnami  = ssl + "KAFKA_CERTIFICATE_PASSWORD=pw "
		login    = bitnami + "KAFKA_ADVERTISED_LISTENERS=SASL_SSL://a:1 "
	)
	files := map[string]string{secretsDir + "/k": "", secretsDir + "/t": "", secretsDir + "/kc": "store\n", secretsDir + "/c": "key",
		secretsDir + "/tc": "trust\r\n", secretsDir + "/root": unreadable, certs + "keystore.jks": "", certs + "truststore.jks": "",
		certs + "keystore.key": "KEY", certs + "keystore.pem": "CHAIN", certs + "truststore.pem": ""}
	for env, want := range map[string]string{
		named:                                      "/etc/kafka/secrets/k store key none",
		named + "KAFKA_SSL_CLIENT_AUTH=required":   "/etc/kafka/secrets/k store key required /etc/kafka/secrets/t trust",
		named + "KAFKA_SSL_KEY_CREDENTIALS=gone":   "!KAFKA_SSL_KEY_CREDENTIALS: open /etc/kafka/secrets/gone",
		named + "KAFKA_SSL_KEYSTORE_FILENAME=root": "!KAFKA_SSL_KEYSTORE_FILENAME: open /etc/kafka/secrets/root: permission denied",
		named + `KAFKA_SSL_KEYSTORE_LOCATION=/own KAFKA_SSL_KEYSTORE_PASSWORD=a\nb KAFKA_SSL_KEY_CREDENTIALS=gone`: `/own a\nb none`,
		bitnami:                                keystore + "required" + trust,
		bitnami + "KAFKA_TLS_CLIENT_AUTH=none": keystore + "none",
		bitnami + "KAFKA_CFG_SSL_CLIENT_AUTH=none":                                  keystore + "none",
		bitnami + "KAFKA_TLS_CLIENT_AUTH=yes":                                       "!KAFKA_TLS_CLIENT_AUTH: ",
		bitnami + "KAFKA_TLS_TRUSTSTORE_FILE=/t":                                    keystore + "required /t pw",
		ssl + "KAFKA_TLS_TYPE=PEM":                                                  "KEY CHAIN required " + certs + "truststore.pem",
		login + "KAFKA_TLS_CLIENT_AUTH=required":                                    keystore + "none",
		login + "KAFKA_TLS_SASL_SSL_CLIENT_AUTH=required":                           keystore + "required" + trust,
		login + "KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH=required":         keystore + "required" + trust,
		ssl + "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/own KAFKA_TLS_CLIENT_AUTH=required": "/own required " + certs + "truststore.jks",
	} {
		container{env: env, files: files}.want(t, want, show)
	}
	container{env: ssl, more: []string{`KAFKA_SSL_KEYSTORE_KEY=-----BEGIN K-----\nAA\n\` + "\n  BB \\ -----END K-----\\n",
		"KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN=c"}}.want(t, "-----BEGIN K----- AA BB -----END K----- c none", show)
	container{env: bitnami, files: map[string]string{certs + "keystore.jks": ""}}.want(t, "!ssl.truststore.location", show)
}

const jaasFile = `// who may log in
KafkaServer {
  org.apache.kafka.common.security.scram.ScramLoginModule required username="s" password="hunter2";
  org.apache.kafka.common.security.plain.PlainLoginModule required /* for brokers:
    user_gone="x" */ username="boss" password="hunter2"
    user_shop="a//b \"c\" \\" // the shop
    user_kafka-ui=ui;
};
own.KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_own="o"; };
Client { org.apache.kafka.common.security.plain.PlainLoginModule required user_client="c"; };
`

func TestScript_Users(t *testing.T) {
	show := func(b *Broker, _ []Warning) string {
		name := b.Listeners[0].Name
		return fmt.Sprint(len(b.Login(name).Mechanisms), map[string]string(b.Login(name).Passwords),
			map[string]string(b.Container.ScramUsers[name]))
	}
	const (
		scram  = "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 "
		asks   = scram + "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN "
		plain  = asks + "KAFKA_SASL_PLAIN_WITHOUT_ENCRYPTION=true "
		never  = "KAFKA_SASL_PLAIN_WITHOUT_ENCRYPTION=false "
		listed = "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=1;${x:y} "
		opts   = "KAFKA_OPTS=-Djava.security.auth.login.config="
		both   = "map[a:1 b:${x:y}]"
		broker = "KAFKA_INTER_BROKER_USER=i KAFKA_INTER_BROKER_PASSWORD=3 "
	)
	files := map[string]string{"/jaas": jaasFile, "/pw": "1,2\n", "/torn": "KafkaServer {\n X required a=\"hunter2\"\n};",
		"/property": `KafkaServer { PlainLoginModule required user_a="${hunter2}"; };`,
		"/foreign":  `KafkaServer { com.example.PlainLoginModule required user_a="1"; };`}
	for env, want := range map[string]string{
		scram:                 "2 map[] map[]",
		scram + listed:        "3 " + both + " " + both,
		plain + listed:        "1 " + both + " map[]",
		asks + listed:         "1 " + both + " map[]",
		asks + listed + never: "!KAFKA_SASL_PLAIN_WITHOUT_ENCRYPTION",
		scram + "HOLDFAST_SASL_ENABLED_MECHANISMS=PLAIN":                                    "!HOLDFAST_SASL_PLAIN_WITHOUT_ENCRYPTION",
		scram + listed + broker + never:                                                     "2 map[] " + both,
		scram + listed + broker + never + "KAFKA_INTER_BROKER_LISTENER_NAME=SASL_PLAINTEXT": "2 map[] map[a:1 b:${x:y} i:3]",
		listed + "KAFKA_LISTENERS=SASL_SSL://:1 KAFKA_SSL_KEYSTORE_LOCATION=/k":             "3 " + both + " " + both,
		scram + "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS_FILE=/pw":                    "3 map[a:1 b:2] map[a:1 b:2]",
		scram + "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS_FILE=/gone":                  "!KAFKA_CLIENT_PASSWORDS_FILE: open /gone",
		scram + "KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=hunter2":                     "!1 password for the 2 users",
		scram + "KAFKA_CLIENT_USERS=user":                                                   "!0 passwords",
		scram + "KAFKA_CLIENT_USERS=ANONYMOUS KAFKA_CLIENT_PASSWORDS=hunter2":               "!choose another name",
		plain + opts + "/jaas":           `1 map[kafka-ui:ui shop:a//b "c" \] map[]`,
		plain + opts + "/jaas " + listed: "1 " + both + " map[]",
		plain + opts + "/jaas KAFKA_LISTENERS=OWN://:1 KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OWN:SASL_PLAINTEXT": "1 map[own:o] map[]",
		plain + opts + "/foreign":  "1 map[] map[]",
		plain + opts + "/gone":     "!KAFKA_OPTS: the JAAS file cannot be read: open /gone",
		plain + opts + "/torn":     "!in line 3",
		plain + opts + "/property": "!are not filled in",
		scram + opts + "/gone":     "2 map[] map[]",
	} {
		container{env: env, files: files}.want(t, want, show)
	}
	line := "KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=" +
		"PlainLoginModule required \\\n user_x=\"1\" \\ user_y=\"a\\\\b\"\\n;"
	container{env: plain + listed + opts + "/gone", more: []string{line}}.want(t, `1 map[x:1 y:a\b] map[]`, show)
	container{env: plain + listed, files: map[string]string{"/opt/bitnami/kafka/config/kafka_jaas.conf": jaasFile}}.
		want(t, `1 map[kafka-ui:ui shop:a//b "c" \] map[]`, show)
}

func TestScript_PlainWithoutTLS(t *testing.T) {
	const asks = "KAFKA_LISTENERS=SASL_PLAINTEXT://:1 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN "
	show := func(b *Broker, warnings []Warning) string {
		return fmt.Sprint("warns ", strings.Contains(fmt.Sprint(warnings), "shows the passwords"), ", admin ", b.AdminPlain)
	}
	container{env: asks}.want(t, "warns true, admin false", show)
	container{env: asks + "KAFKA_SASL_PLAIN_WITHOUT_ENCRYPTION=true"}.want(t, "warns false, admin true", show)
	container{env: asks + "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_SASL_PLAIN_WITHOUT_ENCRYPTION=false"}.want(t, "!is not encrypted", show)
	container{file: "listeners=SASL_PLAINTEXT://:1\nsasl.enabled.mechanisms=PLAIN"}.want(t, "!is not encrypted", show)
}

func TestScript_AuthorizersOfZooKeeper(t *testing.T) {
	show := func(b *Broker, _ []Warning) string { return b.Access.Mode }
	for class, want := range map[string]string{"kafka.security.authorizer.AclAuthorizer": SecurityEnforce,
		"kafka.security.auth.SimpleAclAuthorizer": SecurityEnforce, "com.example.AclAuthorizer": "!only Kafka's"} {
		container{env: "KAFKA_AUTHORIZER_CLASS_NAME=" + class}.want(t, want, show)
	}
}

func TestScript_SeveralVotersNeedOneMessage(t *testing.T) {
	for _, part := range []string{"KAFKA_BOOTSTRAP", "KAFKA_BROKER_SECRET_FILE", "openssl rand", "chmod 600", "65532"} {
		container{env: "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1,3@c:1"}.want(t, "!"+part, nil)
	}
}

func TestScript_SaysWhatItPassesOver(t *testing.T) {
	for env, want := range map[string]string{
		"KAFKA_CLIENT_USERS=a KAFKA_CLIENT_PASSWORDS=hunter2":                     "KAFKA_CLIENT_USERS: nobody has to log in",
		"KAFKA_SSL_KEYSTORE_FILENAME=k":                                           "KAFKA_SSL_KEYSTORE_FILENAME: has no effect",
		"KAFKA_NODE_ID_COMMAND=hostname":                                          "set KAFKA_NODE_ID to its result",
		`KAFKA_SUPER_USERS=User:a\\b`:                                             "two backslashes stay two",
		"KAFKA_LISTENERS=SSL://:1 KAFKA_CFG_SSL_KEYSTORE_LOCATION=/opt/bitnami/k": "bitnami/kafka would require one",
	} {
		container{env: env}.want(t, want, func(_ *Broker, warnings []Warning) string {
			if said := fmt.Sprint(warnings); !strings.Contains(said, want) || strings.Contains(said, "unknown") {
				return said
			}
			return want
		})
	}
}

func TestImage_FindsItsData(t *testing.T) {
	const confluent, bitnami = "/var/lib/kafka/data", "/bitnami/kafka/data"
	const ours, kafkas = "version=1\nholdfast.format=1\n", "#Mon\nversion=1\nnode.id=1\n"
	in := func(pairs ...string) map[string]string {
		files := map[string]string{}
		for pair := range slices.Chunk(pairs, 2) {
			files[pair[0]+"/meta.properties"] = pair[1]
		}
		return files
	}
	for _, c := range []struct {
		container
		want string
	}{
		{container{}, ImageData},
		{container{volumes: []string{confluent}}, confluent},
		{container{volumes: []string{bitnami}, env: "KAFKA_LOG_DIRS="}, bitnami},
		{container{volumes: []string{bitnami}, files: in(ImageData, unreadable)}, bitnami},
		{container{volumes: []string{bitnami, ImageData}}, ImageData},
		{container{volumes: []string{bitnami}, files: in(ImageData, ours)}, ImageData},
		{container{volumes: []string{bitnami, ImageData}, files: in(bitnami, ours)}, bitnami},
		{container{volumes: []string{bitnami, ImageData}, files: in(bitnami, unreadable)}, bitnami},
		{container{files: in(ImageData, ours, bitnami, ours, confluent, kafkas)}, ImageData},
		{container{files: in(confluent, ours, bitnami, ours)}, "!name the right one"},
		{container{files: in(confluent, kafkas)}, "!holds the data of Apache Kafka"},
		{container{files: in("/x", kafkas), env: "KAFKA_LOG_DIRS=/x"}, "!KAFKA_LOG_DIRS: log.dirs: /x holds the data of Apache Kafka"},
		{container{files: in(confluent, kafkas), env: "KAFKA_LOG_DIRS=/x"}, "/x"},
		{container{files: in(ImageData, ours), env: "KAFKA_LOG_DIR=/x"}, "!/x is empty, and a broker's data is in " + ImageData},
		{container{files: in("/var/lib/kafka", ours), volumes: []string{confluent}}, "!a broker's data is in /var/lib/kafka;"},
		{container{files: in("/bitnami", ours), volumes: []string{bitnami}}, "!a broker's data is in /bitnami;"},
		{container{files: in("/bitnami/kafka/kafka/data", ours), volumes: []string{bitnami}}, "!where it was before"},
		{container{files: in(confluent+"/kafka/data", ours), volumes: []string{confluent}}, "!where it was before"},
		{container{files: in("/x/y/y", ours), env: "KAFKA_LOG_DIRS=/x/y"}, "!/x/y is empty"},
		{container{files: in("/x/1", ours), env: "KAFKA_LOG_DIRS=/x/2"}, "/x/2"}, // brokers may share a volume
		{container{files: in(ImageData, ours, "/x", ours), env: "KAFKA_LOG_DIRS=/x"}, "/x"},
		{container{files: in(confluent, ours), volumes: []string{confluent}, file: "log.dirs=" + ImageData}, ImageData},
	} {
		c.container.want(t, c.want, func(b *Broker, _ []Warning) string { return b.DataDir })
	}
}

// Every login module in a JAAS file can be converted to an equivalent sasl.jaas.config line.
func FuzzParseJAASFile(f *testing.F) {
	for _, seed := range []string{jaasFile, "a{};a{};", "/*", "a { b required c='\\r'; }", "\ufeffa{"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		sections, _ := parseJAASFile(text)
		for _, m := range slices.Concat(slices.Collect(maps.Values(sections))...) {
			m.class = "X"
			if again, err := parseJAAS(m.line()); err != nil || !reflect.DeepEqual(again, m) {
				t.Fatalf("%v came back as %v, %v", m, again, err)
			}
		}
	})
}
