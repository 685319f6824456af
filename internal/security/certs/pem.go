package certs

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/youmark/pkcs8"
)

// block is one decoded PEM block.
type block struct {
	label string // the block's type, such as "CERTIFICATE"
	der   []byte
}

var (
	beginMark = []byte("-----BEGIN ")
	dashes    = []byte("-----")
)

// nextBlock decodes the first PEM block in the text. `ok` is false if there is none. Lines may have any length or
// be joined into one line, as PEM text often is in properties files and environment variables.
func nextBlock(text []byte) (b block, rest []byte, ok bool, err error) {
	_, text, ok = bytes.Cut(text, beginMark)
	if !ok {
		return block{}, nil, false, nil
	}
	label, text, ok := bytes.Cut(text, dashes)
	if !ok {
		return block{}, nil, false, errors.New("it ends inside a line: it is damaged, or still being written")
	}
	b.label = string(label)
	body, rest, ok := bytes.Cut(text, []byte("-----END "+b.label+"-----"))
	if !ok {
		return block{}, nil, false, fmt.Errorf("the last part (%s) has no end: it is damaged, or still being written", clip(b.label))
	}
	if bytes.Contains(body, []byte("ENCRYPTED")) {
		return block{}, nil, false, errors.New("the private key is encrypted in the old way of OpenSSL; " +
			"convert it with `openssl pkcs8 -topk8`")
	}
	tight := bytes.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return -1
		}
		return r
	}, body)
	b.der = make([]byte, base64.StdEncoding.DecodedLen(len(tight)))
	n, err := base64.StdEncoding.Decode(b.der, tight)
	if err != nil {
		return block{}, nil, false, fmt.Errorf("a part (%s) is not base64: it is damaged", clip(b.label))
	}
	b.der = b.der[:n]
	return b, rest, true, nil
}

// clip truncates a PEM label that is quoted in an error message.
func clip(label string) string {
	const most = 40
	return strings.ToValidUTF8(label[:min(len(label), most)], "")
}

// parsePEM parses all certificates and at most one private key from PEM text. It skips other block types.
func parsePEM(text []byte, password string) (found entries, err error) {
	for {
		b, rest, ok, err := nextBlock(text)
		if err != nil || !ok {
			return found, err
		}
		text = rest
		switch {
		case b.label == "CERTIFICATE":
			found.addCertificate(b.der)
		case strings.HasSuffix(b.label, "PRIVATE KEY"):
			if len(found.keys) > 0 {
				return found, errors.New("it has several private keys; keep one")
			}
			key, err := parseKey(b, password)
			if err != nil {
				return found, err
			}
			found.keys = append(found.keys, key)
		}
	}
}

func parseKey(b block, password string) (key crypto.PrivateKey, err error) {
	switch b.label {
	case "ENCRYPTED PRIVATE KEY":
		return parseEncryptedKey(b.der, password)
	case "PRIVATE KEY":
		key, err = x509.ParsePKCS8PrivateKey(b.der)
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(b.der)
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(b.der)
	default:
		return nil, fmt.Errorf("private keys of the kind %q are not supported; use RSA, ECDSA or Ed25519", clip(b.label))
	}
	if err != nil {
		return nil, errors.New("the private key cannot be read: it is damaged, or neither RSA, ECDSA nor Ed25519")
	}
	return key, nil
}

var errKeyPassword = errors.New("the private key cannot be decrypted; check ssl.key.password")

func parseEncryptedKey(der []byte, password string) (crypto.PrivateKey, error) {
	if password == "" {
		return nil, errors.New("the private key is encrypted; set ssl.key.password")
	}
	info, err := readSequence(der)
	if err != nil {
		return nil, errors.New("the private key cannot be read: it is damaged")
	}
	plain, err := decryptKey(info, password)
	if err == nil {
		return parseKey(block{label: "PRIVATE KEY", der: plain}, "")
	}
	if errors.Is(err, errPassword) {
		return nil, errKeyPassword
	}
	key, _, err := pkcs8.ParsePrivateKey(der, []byte(password)) // Fall back to the pkcs8 library, which also supports scrypt.
	switch {
	case err == nil:
		return key, nil
	case strings.Contains(err.Error(), "supported"): // The encryption scheme is unsupported; the password is not at fault.
		return nil, errors.New("the private key is encrypted in a way that is not supported; convert it with " +
			"`openssl pkcs8 -topk8 -v2 aes-256-cbc`")
	}
	return nil, errKeyPassword
}
