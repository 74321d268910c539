package embedded

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/bakewatch/bakewatch/integrations/nats/internal/storefiles"
)

// Commands on this machine read these files in the store directory to connect to the
// embedded server. Only their owner can read them.
const (
	serverAddressFileName  = "nats.json"
	serverLoginKeyFileName = "nats.nk"
)

type serverAddressFileContent struct {
	URL string `json:"url"` // empty: the server has stopped
}

// ErrNotRunning says that no daemon uses a store directory.
var ErrNotRunning = errors.New("no bakewatch daemon is running here")

// Find says how to connect to the server that uses this store directory, or returns ErrNotRunning.
func Find(store string) (url, keyFile string, _ error) {
	text, err := os.ReadFile(filepath.Join(store, serverAddressFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return "", "", fmt.Errorf("store %s: %w", store, ErrNotRunning)
	}
	if err != nil {
		return "", "", fmt.Errorf("find the daemon of store %s: %w", store, err)
	}
	var address serverAddressFileContent
	if err := json.Unmarshal(text, &address); err != nil {
		return "", "", fmt.Errorf("find the daemon of store %s: %s: %w", store, serverAddressFileName, err)
	}
	if address.URL == "" {
		return "", "", fmt.Errorf("store %s: %w", store, ErrNotRunning)
	}
	return address.URL, filepath.Join(store, serverLoginKeyFileName), nil
}

// writeAddressFile writes where the server listens, or an empty URL after it has stopped.
func writeAddressFile(store, url string) error {
	text, err := json.Marshal(serverAddressFileContent{URL: url})
	if err != nil {
		return err
	}
	return storefiles.Replace(filepath.Join(store, serverAddressFileName), text)
}

// loadOrCreateServerLoginKey returns the key for connecting to the embedded server. It stays the
// same after a restart, so that scripts can use it.
func loadOrCreateServerLoginKey(store string) (nkeys.KeyPair, error) {
	path := filepath.Join(store, serverLoginKeyFileName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return createAndSaveServerLoginKey(path)
	}
	if err != nil {
		return nil, fmt.Errorf("read the store's key: %w", err)
	}
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, fmt.Errorf("protect the store's key: %w", err)
	}
	pair, err := nkeys.FromSeed([]byte(strings.TrimSpace(string(text))))
	if err != nil {
		return nil, fmt.Errorf("%s contains no valid key; delete it to get a new one: %w", path, err)
	}
	return pair, nil
}

func createAndSaveServerLoginKey(path string) (nkeys.KeyPair, error) {
	pair, err := nkeys.CreateUser()
	if err != nil {
		return nil, fmt.Errorf("create the store's key: %w", err)
	}
	seed, err := pair.Seed()
	if err != nil {
		return nil, fmt.Errorf("create the store's key: %w", err)
	}
	if err := storefiles.Replace(path, append(seed, '\n')); err != nil {
		return nil, fmt.Errorf("save the store's key: %w", err)
	}
	return pair, nil
}
