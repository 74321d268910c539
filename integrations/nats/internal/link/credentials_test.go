package link

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
	"golang.org/x/text/encoding/unicode"
)

func saveAsPowerShell(t *testing.T, text []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	saved, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n")))
	if err := os.WriteFile(path, saved, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestClientFilesWorkInUTF16(t *testing.T) {
	lender := httptest.NewTLSServer(nil) // for its certificate
	lender.Close()
	user, _ := nkeys.CreateUser()
	public, _ := user.PublicKey()
	seed, _ := user.Seed()
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: -1, NoSigs: true, Nkeys: []*server.NkeyUser{{Nkey: public}}, TLSTimeout: 60,
		TLSConfig: &tls.Config{Certificates: lender.TLS.Certificates, ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS12},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.Shutdown()
	s.ReadyForConnections(time.Minute)

	key, _ := x509.MarshalPKCS8PrivateKey(lender.TLS.Certificates[0].PrivateKey)
	cfg := Config{NKeyFile: saveAsPowerShell(t, append(seed, '\n'))}
	cfg.TLS.CAFile = saveAsPowerShell(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: lender.Certificate().Raw}))
	cfg.TLS.CertFile, cfg.TLS.KeyFile = cfg.TLS.CAFile, saveAsPowerShell(t, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	options, optionsErr := externalClientOptions(cfg)
	conn, err := nats.Connect(s.ClientURL(), append(options, nats.Timeout(time.Minute))...)
	if err != nil {
		t.Fatal(optionsErr, err)
	}
	conn.Close()

	const creds = "-----BEGIN NATS USER JWT-----\na.b.c\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n%s\n------END USER NKEY SEED------\n"
	var client nats.Options
	if err := credentialsOption(saveAsPowerShell(t, fmt.Appendf(nil, creds, seed)))(&client); err != nil {
		t.Fatal(err)
	}
	jwt, _ := client.UserJWT()
	if signature, err := client.SignatureCB([]byte("nonce")); jwt != "a.b.c" || user.Verify([]byte("nonce"), signature) != nil {
		t.Errorf("%q, %v", jwt, err)
	}
}
