package certs

import (
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"
)

// These are the object identifiers used in PKCS12 files. All except the last two are from RFC 7292.
const (
	oidData          = "1.2.840.113549.1.7.1"
	oidEncryptedData = "1.2.840.113549.1.7.6"
	oidKeyBag        = "1.2.840.113549.1.12.10.1.1"
	oidLockedKeyBag  = "1.2.840.113549.1.12.10.1.2"
	oidCertBag       = "1.2.840.113549.1.12.10.1.3"
	oidLocalKeyID    = "1.2.840.113549.1.9.21"
	oidPBMAC1        = "1.2.840.113549.1.5.14"
	// oidJavaTrusts is the attribute with which `keytool -importcert` marks a certificate as trusted.
	oidJavaTrusts = "2.16.840.1.113894.746875.1.1"
)

var digests = map[string]func() hash.Hash{
	"1.3.14.3.2.26": sha1.New, "2.16.840.1.101.3.4.2.4": sha256.New224, "2.16.840.1.101.3.4.2.1": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384, "2.16.840.1.101.3.4.2.3": sha512.New,
}

// readPKCS12 parses a PKCS12 file, which consists of a version, the contents and an optional MAC. It verifies the
// MAC if there is one.
func readPKCS12(data []byte, password string) (binaryStore, error) {
	file, err := readSequence(data)
	if err != nil || file.at(0).positiveInt(3) != 3 || file.at(1, 0).oid() != oidData {
		return binaryStore{}, errMalformed
	}
	signed := file.at(1, 1).octets()
	if len(file.parts) > 2 {
		if err := verifyMAC(file.at(2), signed, password); err != nil {
			return binaryStore{}, err
		}
	}
	contents, err := readSequence(signed)
	if err != nil {
		return binaryStore{}, err
	}
	var s binaryStore
	for _, content := range contents.parts {
		bags, err := bagsOf(content, password)
		if err != nil {
			return binaryStore{}, err
		}
		for _, bag := range bags.parts {
			s.addBag(bag)
		}
	}
	// PKCS12 does not record chains, so any certificate in the file may be the issuer of a key's certificate.
	s.chains = append(s.chains, s.trusted...)
	return s, nil
}

func bagsOf(content element, password string) (element, error) {
	switch content.at(0).oid() {
	case oidData:
		return readSequence(content.at(1).octets())
	case oidEncryptedData:
		info := content.at(1, 0, 1) // EncryptedContentInfo: content type, algorithm, ciphertext
		return decrypt(info.at(1), info.at(2).octets(), password)
	}
	return element{}, errCipher
}

// addBag adds the key or certificate in a PKCS12 SafeBag (a type, a value and attributes) to the store. It skips
// secrets and certificate revocation lists.
func (s *binaryStore) addBag(bag element) {
	value := bag.at(1, 0)
	has := func(attribute string) bool {
		return slices.ContainsFunc(bag.at(2).parts, func(a element) bool { return a.at(0).oid() == attribute })
	}
	switch bag.at(0).oid() {
	case oidKeyBag:
		s.keys = append(s.keys, func(string) ([]byte, error) { return value.encoded, nil })
	case oidLockedKeyBag:
		s.keys = append(s.keys, func(password string) ([]byte, error) { return decryptKey(value, password) })
	case oidCertBag:
		der := value.at(1).octets()
		if has(oidJavaTrusts) {
			s.trusted = append(s.trusted, der)
			return
		}
		s.chains = append(s.chains, der)
		if has(oidLocalKeyID) {
			s.leaves = append(s.leaves, der)
		}
	}
}

// verifyMAC verifies the MAC of a PKCS12 file over the bytes `signed`. `mac` holds the algorithm and digest, a
// salt, and an optional iteration count.
func verifyMAC(mac element, signed []byte, password string) error {
	for _, s := range passwordEncodings(password) {
		h, key, err := macKey(mac, s)
		if err != nil {
			return err
		}
		sum := hmac.New(h, key)
		sum.Write(signed)
		if hmac.Equal(sum.Sum(nil), mac.at(0, 1).octets()) {
			return nil
		}
	}
	return errPassword
}

func macKey(mac element, s encodedPassword) (h func() hash.Hash, key []byte, err error) {
	id, parameters := mac.at(0, 0, 0).oid(), mac.at(0, 0, 1)
	if id == oidPBMAC1 {
		// These bound the MAC key's size in bytes (RFC 9579). A one-byte key would accept one in 256 wrong
		// passwords.
		const least, most = 20, 64
		size := parameters.at(0, 1, 2).positiveInt(most)
		if h = hmacs[parameters.at(1, 0).oid()]; h == nil || size < least {
			return nil, nil, errCipher
		}
		key, err = deriveByPBKDF2(parameters.at(0), s, size)
		return h, key, err
	}
	rounds := 1
	if len(mac.parts) > 2 {
		rounds = mac.at(2).positiveInt(roundsMax)
	}
	if h = digests[id]; h == nil || rounds == 0 {
		return nil, nil, errCipher
	}
	return h, s.derive(h(), forMAC, mac.at(1).octets(), rounds, h().Size()), nil
}
