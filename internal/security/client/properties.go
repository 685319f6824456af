package client

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Property describes one client security property that this package supports.
type Property struct {
	Name string
	// Doc is empty for a property that is accepted but ignored, and that exists only because other Kafka clients
	// need it.
	Doc string
	// Secret is true if the value must never be displayed.
	Secret bool
	// File is true if the value is a file path.
	File bool

	set func(s *Settings, value string) error
}

// Properties returns all supported properties, sorted by name.
func Properties() []Property { return properties }

func find(name string) (Property, bool) {
	i, ok := slices.BinarySearchFunc(properties, name, func(p Property, name string) int { return strings.Compare(p.Name, name) })
	if !ok {
		return Property{}, false
	}
	return properties[i], true
}

// Find returns the property with the given name, and whether the property is supported.
func Find(name string) (Property, bool) { return find(name) }

// Hidden is the placeholder that is displayed instead of a secret value.
const Hidden = "(hidden)"

// Show returns a KEY=VALUE option for display. The value of a secret property is replaced with Hidden.
func Show(option string) string {
	name, _, ok := strings.Cut(option, "=")
	if p, known := find(name); ok && known && p.Secret {
		return name + "=" + Hidden
	}
	return option
}

// properties defines all supported properties. Where Java and librdkafka have different names for the same
// property, Java's name is written first.
var properties = sorted(
	Property{Name: "security.protocol", Doc: "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", set: func(s *Settings, v string) (err error) {
		s.protocol, err = oneOf(v, Protocols)
		return err
	}},

	Property{Name: "sasl.mechanism", Doc: "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 (default), OAUTHBEARER, GSSAPI or AWS_MSK_IAM",
		set: setMechanism},
	Property{Name: "sasl.mechanisms", Doc: "the same as sasl.mechanism", set: setMechanism},
	Property{Name: "sasl.jaas.config", Doc: "login module with user and password, as in Kafka's client.properties", Secret: true,
		set: setJAAS},
	Property{Name: "sasl.username", Doc: "user who logs in", set: func(s *Settings, v string) error {
		s.user, s.delegated = v, false
		return nil
	}},
	Property{Name: "sasl.password", Doc: "password of that user", Secret: true, set: func(s *Settings, v string) error {
		s.password = v
		return nil
	}},

	Property{Name: "sasl.oauthbearer.token", Doc: "OAUTHBEARER: a token that is used as it is", Secret: true,
		set: func(s *Settings, v string) error {
			s.oauth.token = v
			return nil
		}},
	Property{Name: "sasl.oauthbearer.token.endpoint.url", Doc: "OAUTHBEARER: where tokens are fetched; file:///PATH reads one from a file",
		set: func(s *Settings, v string) error {
			s.oauth.endpoint, s.oauth.token = v, ""
			return checkEndpoint(v)
		}},
	Property{Name: "sasl.oauthbearer.client.id", Doc: "OAUTHBEARER: client id for the token endpoint", set: setClientID},
	Property{Name: "sasl.oauthbearer.client.credentials.client.id", Doc: "the same as sasl.oauthbearer.client.id", set: setClientID},
	Property{Name: "sasl.oauthbearer.client.secret", Doc: "OAUTHBEARER: client secret for the token endpoint", Secret: true,
		set: setClientSecret},
	Property{Name: "sasl.oauthbearer.client.credentials.client.secret", Doc: "the same as sasl.oauthbearer.client.secret", Secret: true,
		set: setClientSecret},
	Property{Name: "sasl.oauthbearer.scope", Doc: "OAUTHBEARER: scope to ask the token endpoint for",
		set: func(s *Settings, v string) error {
			s.oauth.scope = v
			return nil
		}},
	Property{Name: "sasl.oauthbearer.extensions", Doc: "OAUTHBEARER: KEY=VALUE to send with the token, separated by commas",
		set: setExtensions},
	Property{Name: "https.ca.location", Doc: "OAUTHBEARER: PEM file with the authorities of the token endpoint; default: the system's",
		File: true, set: func(s *Settings, v string) error {
			s.oauth.truststore = certSource{file: v, property: "https.ca.location"}
			return nil
		}},

	Property{Name: "sasl.kerberos.service.name", Doc: "GSSAPI: first part of the brokers' principals; default: kafka",
		set: func(s *Settings, v string) error {
			s.kerberos.Service = v
			return nil
		}},
	Property{Name: "sasl.kerberos.principal", Doc: "GSSAPI: principal who logs in", set: func(s *Settings, v string) error {
		s.kerberos.Principal = v
		return nil
	}},
	Property{Name: "sasl.kerberos.keytab", Doc: "GSSAPI: keytab of that principal; default: use the ticket from kinit", File: true,
		set: func(s *Settings, v string) error {
			s.kerberos.Keytab = v
			return nil
		}},

	Property{Name: "aws.credentials", Doc: "AWS_MSK_IAM: environment looks for keys where AWS's tools do, also for a role",
		set: setCredentials},
	Property{Name: "aws.credentials.file", Doc: "AWS_MSK_IAM: file in the form of ~/.aws/credentials, whose profile default has the keys",
		File: true,
		set: func(s *Settings, v string) error {
			s.iam.file = v
			return nil
		}},
	Property{Name: "aws.access.key.id", Doc: "AWS_MSK_IAM: access key", Secret: true,
		set: func(s *Settings, v string) error {
			s.iam.id = v
			return nil
		}},
	Property{Name: "aws.secret.access.key", Doc: "AWS_MSK_IAM: secret of that key", Secret: true,
		set: func(s *Settings, v string) error {
			s.iam.secret = v
			return nil
		}},
	Property{Name: "aws.session.token", Doc: "AWS_MSK_IAM: token of a temporary key", Secret: true,
		set: func(s *Settings, v string) error {
			s.iam.token = v
			return nil
		}},

	Property{Name: "ssl.truststore.location", Doc: "file with the certificate authorities to trust; default: the system's", File: true,
		set: func(s *Settings, v string) error {
			s.truststore = certSource{file: v, password: s.truststore.password, property: "ssl.truststore.location"}
			return nil
		}},
	Property{Name: "ssl.truststore.password", Doc: "password of that file", Secret: true, set: func(s *Settings, v string) error {
		s.truststore.password = v
		return nil
	}},
	Property{Name: "ssl.truststore.certificates", Doc: "certificate authorities to trust, as PEM text",
		set: func(s *Settings, v string) error {
			s.truststore = certSource{text: v, property: "ssl.truststore.certificates"}
			return nil
		}},
	Property{Name: "ssl.ca.location", Doc: "the same as ssl.truststore.location", File: true, set: func(s *Settings, v string) error {
		s.truststore = certSource{file: v, property: "ssl.ca.location"}
		if v == "probe" {
			s.truststore = certSource{}
		}
		return nil
	}},
	Property{Name: "ssl.ca.pem", Doc: "the same as ssl.truststore.certificates", set: func(s *Settings, v string) error {
		s.truststore = certSource{text: v, property: "ssl.ca.pem"}
		return nil
	}},

	Property{Name: "ssl.keystore.location", Doc: "file with the client's own certificate and key", File: true,
		set: func(s *Settings, v string) error {
			s.chain, s.key = certSource{file: v, password: s.chain.password, property: "ssl.keystore.location"},
				certSource{password: s.key.password}
			return nil
		}},
	Property{Name: "ssl.keystore.password", Doc: "password of that file", Secret: true, set: func(s *Settings, v string) error {
		s.chain.password = v
		return nil
	}},
	Property{Name: "ssl.keystore.certificate.chain", Doc: "the client's own certificate, as PEM text",
		set: chainText("ssl.keystore.certificate.chain")},
	Property{Name: "ssl.certificate.pem", Doc: "the same as ssl.keystore.certificate.chain", set: chainText("ssl.certificate.pem")},
	Property{Name: "ssl.certificate.location", Doc: "PEM file with the client's own certificate", File: true,
		set: func(s *Settings, v string) error {
			s.chain = certSource{file: v, property: "ssl.certificate.location"}
			return nil
		}},
	Property{Name: "ssl.keystore.key", Doc: "key of the client's certificate, as PEM text", Secret: true, set: keyText("ssl.keystore.key")},
	Property{Name: "ssl.key.pem", Doc: "the same as ssl.keystore.key", Secret: true, set: keyText("ssl.key.pem")},
	Property{Name: "ssl.key.location", Doc: "PEM file with the key of the client's certificate", File: true,
		set: func(s *Settings, v string) error {
			s.key = certSource{file: v, password: s.key.password, property: "ssl.key.location"}
			return nil
		}},
	Property{Name: "ssl.key.password", Doc: "password of that key", Secret: true, set: func(s *Settings, v string) error {
		s.key.password = v
		return nil
	}},

	Property{Name: "ssl.endpoint.identification.algorithm",
		Doc: "https (default) verifies the broker's name in its certificate; empty or none does not",
		set: func(s *Settings, v string) error {
			s.skipHostCheck = v == "" || strings.EqualFold(v, "none")
			if !s.skipHostCheck && !strings.EqualFold(v, "https") {
				return errors.New("expected https, none or nothing")
			}
			return nil
		}},
	Property{Name: "enable.ssl.certificate.verification", Doc: "false accepts any certificate: for tests only",
		set: func(s *Settings, v string) error {
			verify, err := strconv.ParseBool(v)
			if err != nil {
				return errors.New("expected true or false")
			}
			s.unverified = !verify
			return nil
		}},
	Property{Name: "ssl.enabled.protocols", Doc: "TLS versions to offer, of TLSv1.2 and TLSv1.3; default both",
		set: func(s *Settings, v string) error {
			s.versions = nil
			for name := range strings.SplitSeq(v, ",") {
				if name = strings.TrimSpace(name); tlsVersions[name] != 0 {
					s.versions = append(s.versions, name)
				}
			}
			if len(s.versions) == 0 {
				return errors.New("expected TLSv1.2 or TLSv1.3")
			}
			return nil
		}},

	// These properties are accepted and ignored. They select Java implementation classes, or state a file format
	// that is detected from the content.
	Property{Name: "ssl.truststore.type"}, Property{Name: "ssl.keystore.type"}, Property{Name: "ssl.protocol"},
	Property{Name: "ssl.provider"},
	Property{Name: "ssl.keymanager.algorithm"}, Property{Name: "ssl.trustmanager.algorithm"},
	Property{Name: "ssl.secure.random.implementation"},
	Property{Name: "sasl.login.callback.handler.class"}, Property{Name: "sasl.client.callback.handler.class"},
	Property{Name: "sasl.login.class"},
	Property{Name: "sasl.oauthbearer.jwt.retriever.class"}, Property{Name: "sasl.oauthbearer.method"},

	// These are ignored too, because a Kerberos ticket is fetched when a connection needs it.
	Property{Name: "sasl.kerberos.kinit.cmd"}, Property{Name: "sasl.kerberos.min.time.before.relogin"},
	Property{Name: "sasl.kerberos.ticket.renew.jitter"}, Property{Name: "sasl.kerberos.ticket.renew.window.factor"},
)

func sorted(list ...Property) []Property {
	slices.SortFunc(list, func(a, b Property) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func oneOf(value string, known []string) (string, error) {
	if value = strings.ToUpper(value); slices.Contains(known, value) {
		return value, nil
	}
	return "", fmt.Errorf("expected one of %s", strings.Join(known, ", "))
}

func setMechanism(s *Settings, v string) (err error) {
	s.mechanism, err = oneOf(v, append(kafka.Mechanisms(), MSKIAM))
	return err
}

func setClientID(s *Settings, v string) error {
	s.oauth.clientID = v
	return nil
}

func setClientSecret(s *Settings, v string) error {
	s.oauth.secret = v
	return nil
}

func setExtensions(s *Settings, v string) error {
	s.oauth.extensions = map[string]string{}
	for item := range strings.SplitSeq(v, ",") {
		key, value, ok := strings.Cut(strings.TrimSpace(item), "=")
		if !ok || key == "" {
			return errors.New("expected KEY=VALUE, separated by commas")
		}
		s.oauth.extensions[key] = value
	}
	return nil
}

func chainText(property string) func(*Settings, string) error {
	return func(s *Settings, v string) error {
		s.chain = certSource{text: v, property: property}
		return nil
	}
}

func keyText(property string) func(*Settings, string) error {
	return func(s *Settings, v string) error {
		s.key = certSource{text: v, password: s.key.password, property: property}
		return nil
	}
}
