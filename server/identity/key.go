package identity

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"hash"
	"strings"
)

var (
	errNoKey     = errors.New("the file has no private key")
	errPass      = errors.New("the key is encrypted, and the password is wrong")
	errNoPass    = errors.New("the key is encrypted and needs a password")
	errAlgorithm = errors.New("the encryption of the key is not supported; PBES2 with PBKDF2 and traditional PEM are, with AES or triple DES in CBC mode")
)

// maxIterations limits the PBKDF2 iterations that a key file can ask for to about a second of work.
const maxIterations = 2_000_000

// readKey reads a file with a private key in PEM, and returns the decrypted key in PEM.
func readKey(path, pass string) ([]byte, error) {
	rest, err := readText(path)
	if err != nil {
		return nil, errors.Unwrap(err) // the caller names the file
	}
	for {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		if block == nil {
			return nil, errNoKey
		}
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") {
			continue
		}
		dek := block.Headers["DEK-Info"]
		if block.Type != "ENCRYPTED PRIVATE KEY" && dek == "" {
			return pem.EncodeToMemory(block), nil
		}
		if pass == "" {
			return nil, errNoPass
		}
		plain := &pem.Block{Type: block.Type}
		if dek != "" {
			plain.Bytes, err = decryptPEM(block.Bytes, dek, pass)
		} else {
			plain.Type = "PRIVATE KEY"
			plain.Bytes, err = decryptPKCS8(block.Bytes, pass)
		}
		return pem.EncodeToMemory(plain), err
	}
}

// encryptedKey is the structure EncryptedPrivateKeyInfo of RFC 5958. RFC 8018 defines its parameters, pbes2 and
// pbkdf2Parameters.
type encryptedKey struct {
	Algorithm pkix.AlgorithmIdentifier
	Data      []byte
}

type pbes2 struct{ Derivation, Scheme pkix.AlgorithmIdentifier }

type pbkdf2Parameters struct {
	Salt       []byte
	Iterations int
	Length     int                      `asn1:"optional"`
	PRF        pkix.AlgorithmIdentifier `asn1:"optional"`
}

// decryptPKCS8 decrypts a key in PKCS #8, as `openssl pkcs8` and `openssl genpkey` write it.
func decryptPKCS8(der []byte, pass string) ([]byte, error) {
	var key encryptedKey
	var params pbes2
	var kdf pbkdf2Parameters
	var iv []byte
	if _, err := asn1.Unmarshal(der, &key); err != nil {
		return nil, errNoKey
	}
	if key.Algorithm.Algorithm.String() != "1.2.840.113549.1.5.13" { // PBES2
		return nil, errAlgorithm
	}
	if !readParameters(key.Algorithm, &params) || !readParameters(params.Derivation, &kdf) || !readParameters(params.Scheme, &iv) {
		return nil, errAlgorithm
	}
	digest := prf(kdf.PRF.Algorithm)
	scheme := schemeByOID(params.Scheme.Algorithm.String())
	if params.Derivation.Algorithm.String() != "1.2.840.113549.1.5.12" || digest == nil || scheme == nil || // PBKDF2
		kdf.Iterations < 1 || kdf.Iterations > maxIterations {
		return nil, errAlgorithm
	}
	secret, err := pbkdf2.Key(digest, pass, kdf.Salt, kdf.Iterations, scheme.key)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAlgorithm, err)
	}
	return scheme.decrypt(secret, iv, key.Data)
}

// readParameters unmarshals the parameters of an algorithm into dst, and reports whether it succeeded.
func readParameters(a pkix.AlgorithmIdentifier, dst any) bool {
	_, err := asn1.Unmarshal(a.Parameters.FullBytes, dst)
	return err == nil
}

// prf returns the hash of the HMAC in PBKDF2, or nil if it is not supported. SHA-1 is the default.
func prf(oid asn1.ObjectIdentifier) func() hash.Hash {
	switch oid.String() {
	case "", "1.2.840.113549.2.7":
		return sha1.New
	case "1.2.840.113549.2.9":
		return sha256.New
	case "1.2.840.113549.2.10":
		return sha512.New384
	case "1.2.840.113549.2.11":
		return sha512.New
	}
	return nil
}

// scheme is a block cipher in CBC mode.
type scheme struct {
	name, oid string
	key       int // key length in bytes
	block     func(key []byte) (cipher.Block, error)
}

func schemes() []*scheme {
	return []*scheme{
		{"AES-128-CBC", "2.16.840.1.101.3.4.1.2", 16, aes.NewCipher},
		{"AES-192-CBC", "2.16.840.1.101.3.4.1.22", 24, aes.NewCipher},
		{"AES-256-CBC", "2.16.840.1.101.3.4.1.42", 32, aes.NewCipher},
		{"DES-EDE3-CBC", "1.2.840.113549.3.7", 24, des.NewTripleDESCipher},
	}
}

func schemeByOID(oid string) *scheme {
	for _, s := range schemes() {
		if s.oid == oid {
			return s
		}
	}
	return nil
}

// decryptPEM decrypts a key in OpenSSL's traditional format: PEM encryption as in RFC 1421, with OpenSSL's own key derivation. dek is the
// value of the DEK-Info header, which holds the cipher's name and the initialisation vector.
func decryptPEM(data []byte, dek, pass string) ([]byte, error) {
	name, ivHex, _ := strings.Cut(dek, ",")
	iv, err := hex.DecodeString(ivHex)
	for _, s := range schemes() {
		if s.name != name || err != nil || len(iv) < 8 {
			continue
		}
		var secret, previousSum []byte
		for len(secret) < s.key {
			sum := md5.Sum(bytes.Join([][]byte{previousSum, []byte(pass), iv[:8]}, nil))
			previousSum = sum[:]
			secret = append(secret, previousSum...)
		}
		return s.decrypt(secret[:s.key], iv, data)
	}
	return nil, errAlgorithm
}

// decrypt decrypts data and removes the padding. It returns errPass if the padding is wrong or the result is not a single ASN.1 sequence.
// Every key is such a sequence, so either failure indicates a wrong password.
func (s *scheme) decrypt(secret, iv, data []byte) ([]byte, error) {
	block, err := s.block(secret)
	if err != nil || len(iv) != block.BlockSize() || len(data) == 0 || len(data)%block.BlockSize() != 0 {
		return nil, errAlgorithm
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	pad := int(plain[len(plain)-1])
	if pad < 1 || pad > block.BlockSize() || !bytes.Equal(plain[len(plain)-pad:], bytes.Repeat([]byte{byte(pad)}, pad)) {
		return nil, errPass
	}
	plain = plain[:len(plain)-pad]
	var key asn1.RawValue
	if rest, err := asn1.Unmarshal(plain, &key); err != nil || len(rest) > 0 || key.Tag != asn1.TagSequence {
		return nil, errPass
	}
	return plain, nil
}
