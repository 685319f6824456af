package config

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

const withProviders = "config.providers=file,dir,env,classless\n" +
	"config.providers.file.class=" + fileProvider + "\nconfig.providers.dir.class=" + directoryProvider +
	"\nconfig.providers.env.class=" + envProvider + "\n"

const plainListener = "listeners=SASL_PLAINTEXT://127.0.0.1:9092\nsasl.enabled.mechanisms=PLAIN\nsasl.plain.without.encryption=true\n"

func adminsPassword(text string) string {
	return plainListener + "listener.name.sasl_plaintext.plain.sasl.jaas.config=" +
		`PlainLoginModule required user_admin="` + text + `";` + "\n"
}

func providedSources(file []Setting) Sources {
	files := map[string]string{"/s/a.properties": "admin=old\nadmin=hunter2\nagain=${env:PW}\n",
		"/s/admin": "hunter2", "/s2/admin": "hunter2"}
	return Sources{File: file, Env: []string{"PW=hunter2", "N=7"}, ReadFile: func(name string) ([]byte, error) {
		if text, ok := files[name]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}}
}

func TestProviders_FillOrRefuse(t *testing.T) {
	const onlyS = "config.providers.dir.param.allowed.paths=/s\n"
	for _, c := range []struct{ head, text, password, refusal string }{
		{withProviders, "${file:/s/a.properties:admin}", "hunter2", ""},
		{withProviders, "${dir:/s:admin}", "hunter2", ""},
		{withProviders, "a${env:PW}b${env:N}", "ahunter2b7", ""},
		{withProviders, "${file:/s/a.properties:again}", "${env:PW}", ""},
		{withProviders + onlyS, "${dir:/s:admin}", "hunter2", ""},
		{"", "pa$${word}", "pa$${word}", ""},
		{"", "${file:/s/a.properties:admin}", "", "unknown provider"},
		{withProviders, "${classless:x}", "", "unknown provider"},
		{withProviders, "${file:/s/a.properties:nobody}", "", "does not set it"},
		{withProviders, "${file:/s/gone:admin}", "", "does not exist"},
		{withProviders, "${dir:/s:../s2/admin}", "", "in the directory itself"},
		{withProviders + onlyS, "${dir:/s2:admin}", "", "outside of"},
		{withProviders + onlyS, "${dir:/s/../s2:admin}", "", "outside of"},
		{withProviders, "${env:GONE}", "", "not set"},
		{withProviders + "config.providers.env.param.allowlist.pattern=P\n", "${env:PW}", "", "does not allow"},
		{"config.providers=v\nconfig.providers.v.class=com.example.Vault\n", "plain", "", "cannot be loaded"},
	} {
		b, _, err := Load(providedSources(parsed(t, c.head+adminsPassword(c.text))))
		switch {
		case c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)):
			t.Errorf("%s: got %v, want %q", c.text, err, c.refusal)
		case c.refusal == "" && (err != nil || b.Login("SASL_PLAINTEXT").Passwords["admin"] != c.password):
			t.Errorf("%s: the password is not %q: %v", c.text, c.password, err)
		}
	}
}

// Config provider placeholders in dynamic settings are not resolved. Otherwise anyone who may alter configs could
// read any file on the broker.
func TestProviders_NeverForAClient(t *testing.T) {
	b, _, err := Load(providedSources(parsed(t, withProviders+"num.partitions=${env:N}\n")))
	if err != nil || b.Partitions != 7 {
		t.Fatal(b, err)
	}
	next := b.InForce(map[string]string{AddressLimitsKey: "${env:PW}"}, nil)
	if invalid := next.InvalidSettings(); len(invalid) > 0 {
		t.Fatal(invalid)
	}
	if text, _, _ := next.layers.lookup(AddressLimitsKey); text != "${env:PW}" {
		t.Errorf("a client's placeholder became %q", text)
	}
}

// A value from a config provider appears in no error message, and not in the description of a password setting.
func TestProviders_SecretsAreNotShown(t *testing.T) {
	for _, k := range BrokerKeys() {
		if k.Ignored != "" && k.Type != Password && k.Name != principalKey {
			continue
		}
		s := providedSources(parsed(t, withProviders+plainListener+k.Name+"=${env:PW}\n"))
		b, warnings, err := Load(s)
		said := fmt.Sprint(warnings, err)
		if err != nil {
			said += fmt.Sprint(CheckSources(s))
		} else if k.Type == Password {
			for _, d := range b.DescribeBroker(1) {
				if d.Value != nil {
					said += *d.Value
				}
			}
		}
		if strings.Contains(strings.ToLower(said), "hunter2") {
			t.Errorf("%s: %s", k.Name, said)
		}
	}
}

func TestResolveClient_OnlyWithProviders(t *testing.T) {
	const lines = "sasl.password=${env:PW}\nother=${vault:x}\n"
	for head, want := range map[string]string{withProviders: "hunter2", "": "${env:PW}"} {
		list, err := ResolveClient(providedSources(parsed(t, lines+head)), func(key string) bool { return key == "sasl.password" })
		if err != nil || list[0].Value != want {
			t.Errorf("got %v, %v, want %s", list, err, want)
		}
	}
}

// Unless a value is rejected, its config provider placeholders have been resolved.
func FuzzProviders(f *testing.F) {
	for _, seed := range []string{"${env:PW}", "${dir:/s:admin}${", "${:}", "${file:::}", "${a${env:N}}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		static := map[string]string{providersKey: "dir,env", "config.providers.dir.class": directoryProvider,
			"config.providers.env.class": envProvider, "broker.rack": text}
		_, refused := resolveProviders(static, providedSources(nil))
		if len(refused) == 0 && placeholder.MatchString(text) && static["broker.rack"] == text {
			t.Errorf("%q stays", text)
		}
	})
}
