package client

import (
	"fmt"
	"maps"
	"strings"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// setJAAS applies a sasl.jaas.config value. Depending on the login module, it sets the user and password, or the
// options of OAuth, Kerberos or IAM.
func setJAAS(s *Settings, text string) error {
	class, options, err := config.ParseJAAS(text)
	if err != nil {
		return err
	}
	module := class[strings.LastIndexByte(class, '.')+1:]
	switch module {
	case "PlainLoginModule", "ScramLoginModule":
		s.user, s.password, s.delegated = options["username"], options["password"], strings.EqualFold(options["tokenauth"], "true")
		if s.user == "" || s.password == "" {
			return fmt.Errorf("%s needs username=\"USER\" and password=\"PASSWORD\"", module)
		}
		if s.mechanism == "" && module == "PlainLoginModule" {
			s.mechanism = kafka.Plain
		}
	case "OAuthBearerLoginModule":
		if s.mechanism == "" {
			s.mechanism = kafka.OAuthBearer
		}
		s.setTokenOptions(options)
	case "Krb5LoginModule":
		if s.mechanism == "" {
			s.mechanism = kafka.GSSAPI
		}
		s.setKerberosOptions(options)
	case "IAMLoginModule":
		if s.mechanism == "" {
			s.mechanism = MSKIAM
		}
		return s.iam.setModule(options)
	default:
		return fmt.Errorf("the login module %q is not supported; expected PlainLoginModule, ScramLoginModule, "+
			"OAuthBearerLoginModule, Krb5LoginModule or IAMLoginModule", module)
	}
	return nil
}

// setTokenOptions applies the options of an OAuthBearerLoginModule.
func (s *Settings) setTokenOptions(options map[string]string) {
	for key, to := range map[string]*string{"clientId": &s.oauth.clientID, "clientSecret": &s.oauth.secret, "scope": &s.oauth.scope} {
		if v, ok := options[key]; ok {
			*to = v
		}
	}
	if t := config.TruststoreOf(options); !t.IsZero() {
		s.oauth.truststore = certSource{file: t.Location, text: t.Certificates, password: t.Password,
			property: "the truststore in sasl.jaas.config"}
	}
	extensions := maps.Clone(s.oauth.extensions)
	for key, v := range options {
		if name, ok := strings.CutPrefix(key, "extension_"); ok && name != "" {
			if extensions == nil {
				extensions = map[string]string{}
			}
			extensions[name] = v
		}
	}
	s.oauth.extensions = extensions
}
