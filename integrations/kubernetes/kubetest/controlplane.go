package kubetest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	"k8s.io/client-go/util/cert"

	"github.com/bakewatch/bakewatch/integrations/freeport"
)

const maxStartsOfProcess = 4

// controlPlane is the processes of a cluster, and the folder with their files.
type controlPlane struct {
	folder  string
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

func startControlPlane() (*controlPlane, error) {
	folder, err := os.MkdirTemp("", "kubetest")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	p := &controlPlane{folder: folder, cancel: cancel}
	if err := p.start(ctx); err != nil {
		defer p.stop()
		return nil, fmt.Errorf("start Kubernetes: %w", errors.Join(err, context.Cause(ctx)))
	}
	return p, nil
}

func (p *controlPlane) start(ctx context.Context) error {
	address, err := freeport.Reserve(ctx)
	if err != nil {
		return err
	}
	if err := p.writeCredentials("https://" + address.String()); err != nil {
		return err
	}
	// etcd wants a socket's name to look like host:port.
	p.startProcess(ctx, "etcd", "--unsafe-no-fsync", "--listen-peer-urls=unix://peer:0",
		"--listen-client-urls=unix://etcd:0", "--advertise-client-urls=unix://etcd:0")
	p.startProcess(ctx, "kube-apiserver", "--etcd-servers=unix://etcd:0", "--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", address.Port),
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/16",
		"--tls-cert-file=cert.pem", "--tls-private-key-file=key.pem", "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
		"--service-account-key-file=key.pem", "--service-account-signing-key-file=key.pem", "--service-account-issuer=https://test",
		"--disable-admission-plugins=ServiceAccount,TaintNodesByCondition")
	client, err := p.newClient()
	if err != nil {
		return err
	}
	for _, step := range []func() error{func() error { return addNode(ctx, client) }, func() error { return p.checkReady(ctx) }} {
		everyMomentForTwoMinutes := backoff.WithMaxRetries(backoff.NewConstantBackOff(200*time.Millisecond), 600)
		if err := backoff.Retry(step, backoff.WithContext(everyMomentForTwoMinutes, ctx)); err != nil {
			return err
		}
	}
	p.startProcess(ctx, "kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false", "--kube-api-qps=200",
		"--controllers=deployment,replicaset,statefulset,daemonset,job,ttl-after-finished,disruption,garbagecollector,namespace")
	p.running.Go(func() { markPodsReady(ctx, client) })
	return nil
}

func (p *controlPlane) stop() {
	p.cancel(nil)
	p.running.Wait()
	_ = os.RemoveAll(p.folder)
}

func (p *controlPlane) path(name string) string { return filepath.Join(p.folder, name) }

// startProcess runs a program until ctx ends. Like a kubelet it restarts it, because the programs of Kubernetes give up
// if a busy machine makes them wait. After the last try all end, with its output as the cause.
func (p *controlPlane) startProcess(ctx context.Context, program string, args ...string) {
	p.running.Go(func() {
		var failure error
		for range maxStartsOfProcess {
			process := exec.CommandContext(ctx, program, args...)
			process.Dir = p.folder
			output, err := process.CombinedOutput()
			if ctx.Err() != nil {
				return
			}
			failure = fmt.Errorf("%s ended: %w\n%s", program, err, output[max(0, len(output)-2000):])
			fmt.Fprintln(os.Stderr, failure)
		}
		p.cancel(failure)
	})
}

// checkReady asks /readyz. The API server accepts objects earlier, but the controller manager only waits 10s for this.
func (p *controlPlane) checkReady(ctx context.Context) error {
	return exec.CommandContext(ctx, "kubectl", "--kubeconfig", p.path("kubeconfig"), "get", "--raw", "/readyz").Run()
}

func (p *controlPlane) writeCredentials(server string) error {
	certificate, key, err := cert.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	if err != nil {
		return err
	}
	token := rand.Text()
	return errors.Join(
		os.WriteFile(p.path("cert.pem"), certificate, 0o600),
		os.WriteFile(p.path("key.pem"), key, 0o600),
		os.WriteFile(p.path("tokens.csv"), []byte(token+",admin,admin,system:masters\n"), 0o600),
		clientcmd.WriteToFile(api.Config{
			Clusters:       map[string]*api.Cluster{"test": {Server: server, CertificateAuthorityData: certificate}},
			AuthInfos:      map[string]*api.AuthInfo{"admin": {Token: token}},
			Contexts:       map[string]*api.Context{"test": {Cluster: "test", AuthInfo: "admin"}},
			CurrentContext: "test",
		}, p.path("kubeconfig")),
	)
}

func (p *controlPlane) newClient() (dynamic.Interface, error) {
	config, err := clientcmd.BuildConfigFromFlags("", p.path("kubeconfig"))
	if err != nil {
		return nil, err
	}
	config.QPS = -1 // no limit
	return dynamic.NewForConfig(config)
}
