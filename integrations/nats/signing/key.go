package signing

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/internal/userfile"
)

// PrivateKey signs messages. Printing it shows only the public key.
type PrivateKey struct {
	publicKey string
	keyPair   nkeys.KeyPair
}

// GenerateKey returns a new random key.
func GenerateKey() (PrivateKey, error) {
	pair, err := nkeys.CreateUser()
	if err != nil {
		return PrivateKey{}, fmt.Errorf("generate a key: %w", err)
	}
	return newKeyFromPair(pair)
}

// keyDerivationRounds make it slow to guess a secret from its public key, which is in every signed message.
const keyDerivationRounds = 100_000

// DeriveKey returns the same key for the same secret and purpose. It is slow, so keep the result.
func DeriveKey(secret, purpose string) (PrivateKey, error) {
	seed, err := pbkdf2.Key(sha256.New, secret, []byte(signatureVersion+" "+purpose), keyDerivationRounds, sha256.Size)
	if err != nil {
		return PrivateKey{}, fmt.Errorf("derive a key: %w", err)
	}
	pair, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, seed)
	if err != nil {
		return PrivateKey{}, fmt.Errorf("derive a key: %w", err)
	}
	return newKeyFromPair(pair)
}

// ParseKey reads the seed of a key (SU…), which is alone on a line or in a NATS credentials file.
func ParseKey(text []byte) (PrivateKey, error) {
	pair, err := nkeys.ParseDecoratedNKey(bytes.TrimSpace(text))
	if err != nil {
		return PrivateKey{}, errors.New("no nkey seed (SU…) found") // the parser's error could quote a secret
	}
	return newKeyFromPair(pair)
}

// ReadKeyFile reads a file in the formats of ParseKey.
func ReadKeyFile(file string) (PrivateKey, error) {
	text, err := userfile.ReadText(file, userfile.MaxSecret)
	if err != nil {
		return PrivateKey{}, fmt.Errorf("read the key: %w", err)
	}
	key, err := ParseKey(text)
	if err != nil {
		return PrivateKey{}, fmt.Errorf("key file %s: %w", file, err)
	}
	return key, nil
}

func newKeyFromPair(pair nkeys.KeyPair) (PrivateKey, error) {
	public, err := pair.PublicKey()
	if err != nil || !IsPublicKey(public) {
		return PrivateKey{}, errors.New("the nkey must be a user's (SU…)")
	}
	return PrivateKey{publicKey: public, keyPair: pair}, nil
}

// PublicKey returns the public key (U…).
func (k PrivateKey) PublicKey() string { return k.publicKey }

// String returns the public key.
func (k PrivateKey) String() string { return k.publicKey }

// GoString returns the public key.
func (k PrivateKey) GoString() string { return k.publicKey }

// Seed returns the secret part of the key (SU…).
func (k PrivateKey) Seed() ([]byte, error) {
	seed, err := k.keyPair.Seed()
	if err != nil {
		return nil, fmt.Errorf("seed of key %s: %w", k.publicKey, err)
	}
	return seed, nil
}

// Sign returns the headers to add to the message.
func (k PrivateKey) Sign(m SignedContent, now time.Time) (map[string][]string, error) {
	return k.signWithIDAndTime(m, rand.Text(), now.UTC().Format(time.RFC3339Nano))
}

func (k PrivateKey) signWithIDAndTime(m SignedContent, id, at string) (map[string][]string, error) {
	signature, err := k.keyPair.Sign(m.BytesToSign(id, at))
	if err != nil {
		return nil, fmt.Errorf("sign with key %s: %w", k.publicKey, err)
	}
	return map[string][]string{
		HeaderPublicKey: {k.publicKey}, HeaderSignedAt: {at}, HeaderMessageID: {id},
		HeaderSignature: {base64.StdEncoding.EncodeToString(signature)},
	}, nil
}
