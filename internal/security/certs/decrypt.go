package certs

import (
	"bytes"
	"crypto/aes"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"errors"
	"hash"
	"slices"
)

var (
	errPassword = errors.New("the password is wrong, or the file is damaged")
	errCipher   = errors.New("it is protected in a way that is not supported; convert it with `keytool -importkeystore`")
)

// roundsMax is the highest iteration count that a file may specify for password hashing. Java has the same limit.
const roundsMax = 5_000_000

// blockDecrypter is the decrypting half of cipher.Block, which is all that reading a keystore needs.
type blockDecrypter interface {
	BlockSize() int
	Decrypt(dst, src []byte)
}

// cipherKind is a block cipher with a fixed key size in bytes.
type cipherKind struct {
	keySize int
	with    func(key []byte) (blockDecrypter, error)
}

func withAES(key []byte) (blockDecrypter, error) { return aes.NewCipher(key) }
func withDES(key []byte) (blockDecrypter, error) { return des.NewCipher(key) }
func withRC2(key []byte) (blockDecrypter, error) { return newRC2(key), nil }

// withTripleDES returns a Triple DES cipher. With a 16-byte key, the first DES key is reused as the third.
func withTripleDES(key []byte) (blockDecrypter, error) {
	return des.NewTripleDESCipher(slices.Concat(key, key)[:24])
}

const (
	oidPBKDF2 = "1.2.840.113549.1.5.12"
	oidPBES2  = "1.2.840.113549.1.5.13"
)

// These tables map the object identifiers of password-based encryption schemes to their hashes and ciphers.
var (
	pbes1 = map[string]struct {
		hash   func() hash.Hash
		cipher func(key []byte) (blockDecrypter, error)
	}{
		"1.2.840.113549.1.5.3": {md5.New, withDES}, "1.2.840.113549.1.5.6": {md5.New, withRC2},
		"1.2.840.113549.1.5.10": {sha1.New, withDES}, "1.2.840.113549.1.5.11": {sha1.New, withRC2},
	}
	pkcs12Ciphers = map[string]cipherKind{
		"1.2.840.113549.1.12.1.3": {24, withTripleDES}, "1.2.840.113549.1.12.1.4": {16, withTripleDES},
		"1.2.840.113549.1.12.1.5": {16, withRC2}, "1.2.840.113549.1.12.1.6": {5, withRC2},
	}
	pbes2Ciphers = map[string]cipherKind{
		"2.16.840.1.101.3.4.1.2": {16, withAES}, "2.16.840.1.101.3.4.1.22": {24, withAES}, "2.16.840.1.101.3.4.1.42": {32, withAES},
		"1.2.840.113549.3.7": {24, withTripleDES},
	}
	hmacs = map[string]func() hash.Hash{
		"1.2.840.113549.2.7": sha1.New, "1.2.840.113549.2.8": sha256.New224, "1.2.840.113549.2.9": sha256.New,
		"1.2.840.113549.2.10": sha512.New384, "1.2.840.113549.2.11": sha512.New,
	}
)

// decrypt decrypts data with the password-based scheme `algorithm`, and parses the plaintext as an ASN.1 SEQUENCE.
func decrypt(algorithm element, data []byte, password string) (element, error) {
	for _, s := range passwordEncodings(password) {
		c, iv, err := cipherOf(algorithm, s)
		if err != nil {
			return element{}, err
		}
		if e, err := readSequence(decryptCBC(c, iv, data)); err == nil {
			return e, nil
		}
	}
	return element{}, errPassword
}

// decryptKey decrypts an EncryptedPrivateKeyInfo and returns the private key in PKCS8 form.
func decryptKey(info element, password string) ([]byte, error) {
	key, err := decrypt(info.at(0), info.at(1).octets(), password)
	return key.encoded, err
}

func cipherOf(algorithm element, s encodedPassword) (c blockDecrypter, iv []byte, err error) {
	id, parameters := algorithm.at(0).oid(), algorithm.at(1)
	if kind, ok := pbes2Ciphers[parameters.at(1, 0).oid()]; ok && id == oidPBES2 {
		key, err := deriveByPBKDF2(parameters.at(0), s, kind.keySize)
		if err != nil {
			return nil, nil, err
		}
		c, err = kind.with(key)
		return c, parameters.at(1, 1).octets(), err
	}
	salt, rounds := parameters.at(0).octets(), parameters.at(1).positiveInt(roundsMax)
	if kind, ok := pkcs12Ciphers[id]; ok && rounds > 0 {
		c, err = kind.with(s.derive(sha1.New(), forKey, salt, rounds, kind.keySize))
		return c, s.derive(sha1.New(), forIV, salt, rounds, 8), err
	}
	if kind, ok := pbes1[id]; ok && rounds > 0 {
		sum := rehash(kind.hash(), slices.Concat(s.narrow, salt), rounds)
		c, err = kind.cipher(sum[:8])
		return c, sum[8:16], err
	}
	return nil, nil, errCipher
}

// deriveByPBKDF2 derives a key of `size` bytes from the password. `algorithm` holds the PBKDF2 parameters: salt,
// iteration count, an optional key size and an optional hash.
func deriveByPBKDF2(algorithm element, s encodedPassword, size int) ([]byte, error) {
	parameters, h := algorithm.at(1), sha1.New
	rounds := parameters.at(1).positiveInt(roundsMax)
	if algorithm.at(0).oid() != oidPBKDF2 || rounds == 0 {
		return nil, errCipher
	}
	if last := parameters.at(len(parameters.parts) - 1); last.tag == tagSequence {
		if h = hmacs[last.at(0).oid()]; h == nil {
			return nil, errCipher
		}
	}
	return pbkdf2.Key(h, string(s.narrow), parameters.at(0).octets(), rounds, size)
}

// decryptCBC decrypts data in CBC mode and removes the padding. It returns nil if the sizes or the padding are
// invalid.
func decryptCBC(c blockDecrypter, iv, data []byte) []byte {
	size := c.BlockSize()
	if len(iv) != size || len(data) == 0 || len(data)%size != 0 {
		return nil
	}
	plain := make([]byte, len(data))
	for at := 0; at < len(data); at += size {
		block := plain[at : at+size]
		c.Decrypt(block, data[at:at+size])
		subtle.XORBytes(block, block, iv)
		iv = data[at : at+size]
	}
	last := plain[len(plain)-1]
	plain, ok := bytes.CutSuffix(plain, bytes.Repeat([]byte{last}, int(last)))
	if !ok || last == 0 {
		return nil
	}
	return plain
}
