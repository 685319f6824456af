package login

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
)

// coordinateSizes gives the size in bytes of the x and y coordinates of an elliptic-curve key, by curve name.
var coordinateSizes = map[string]int{"P-256": 32, "P-384": 48, "P-521": 66}

// normalizeJWK re-encodes the numbers of a JSON Web Key as RFC 7518 requires. Some identity providers add base64
// padding, use the standard base64 alphabet, or add or drop leading zeros, and Java accepts all of these. No value
// changes, and a field that cannot be decoded is left for the JOSE library to reject.
func normalizeJWK(raw json.RawMessage) json.RawMessage {
	var key map[string]any
	if json.Unmarshal(raw, &key) != nil {
		return raw
	}
	// Drop the certificate thumbprints. They only identify a key, and some providers fill them with values that are
	// not valid hashes.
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
