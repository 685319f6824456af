package login

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
)

// coordinateSizes are the bytes of x and y of a key, by its curve.
var coordinateSizes = map[string]int{"P-256": 32, "P-384": 48, "P-521": 66}

// tidyKey writes the numbers of a JSON Web Key as RFC 7518 wants them. Providers pad them with =,
// use the other alphabet of base64, or add and drop zeros in front, and Java reads all that. No
// number changes, and what cannot be read is left for the library to refuse.
func tidyKey(raw json.RawMessage) json.RawMessage {
	var key map[string]any
	if json.Unmarshal(raw, &key) != nil {
		return raw
	}
	// Thumbprints only name a key, and some providers write what is no hash there.
	delete(key, "x5t")
	delete(key, "x5t#S256")
	alphabet := strings.NewReplacer("+", "-", "/", "_")
	curve, _ := key["crv"].(string)
	for _, name := range []string{"n", "e", "x", "y"} {
		text, _ := key[name].(string)
		number, err := base64.RawURLEncoding.DecodeString(alphabet.Replace(strings.TrimRight(text, "=")))
		if text == "" || err != nil {
			continue
		}
		if size := coordinateSizes[curve]; size > 0 && (name == "x" || name == "y") {
			number = bytes.TrimLeft(number, "\x00")
			number = append(make([]byte, max(size-len(number), 0)), number...)
		}
		key[name] = base64.RawURLEncoding.EncodeToString(number)
	}
	tidy, err := json.Marshal(key)
	if err != nil {
		return raw
	}
	return tidy
}
