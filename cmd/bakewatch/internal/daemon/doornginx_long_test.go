//go:build long

package daemon

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/bakewatch/bakewatch/integrations/freeport"
)

// plainNginxConfig adds no header, and names the daemon's own address as the host. So every client looks local.
const plainNginxConfig = `
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server { listen %s; location / { proxy_pass http://%s; } }
}`

func TestEachRouteOpensOnlyForItsCredentialsBehindNginx(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("needs nginx")
	}
	for name, daemon := range publicDaemons {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := startDoorTest(t, daemon.settings)
			d.address, d.profiles = startPlainNginx(t, d.address), startPlainNginx(t, d.profiles)
			d.tryAllRoutes(daemon)
		})
	}
}

func startPlainNginx(t *testing.T, target string) (address string) {
	folder, address := t.TempDir(), must(freeport.Reserve(t.Context()))(t).String()
	writeTestFiles(t, folder, map[string]string{"nginx.conf": fmt.Sprintf(plainNginxConfig, address, target)})
	nginx := exec.CommandContext(t.Context(), "nginx", "-e", "stderr", "-c", "nginx.conf", "-p", folder)
	nginx.Stderr = os.Stderr
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nginx.Wait() })
	expectTrueEventually(t, "nginx listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return address
}
