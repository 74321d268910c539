package cli

import (
	"fmt"
	"path/filepath"

	"github.com/bakewatch/bakewatch/configs"
	"github.com/bakewatch/bakewatch/integrations/nats"
	"github.com/bakewatch/bakewatch/internal/userfile"
)

// readConnectionAndExecutors reads how to reach the daemon from its file. Only [nats] must be valid, because a
// running daemon continues when its file breaks.
func (p *Program) readConnectionAndExecutors(file string) (connectionOptions, error) {
	daemon, problems := configs.LoadDaemonConfig(file, NewComponentCatalog())
	if daemon != nil {
		p.configuredExecutors = daemon.Executors
		return connectionOptionsFromConfig(daemon), nil
	}
	if daemon = loadOnlyNATSSection(file); daemon == nil {
		return connectionOptions{}, withErrorHint(problems, "correct the file, or name the daemon's NATS with --nats or its store with --store")
	}
	fmt.Fprintf(p.stderr, "%s has errors, so only its [nats] section is used. To see them: bakewatch check --config %s\n", file, file)
	return connectionOptionsFromConfig(daemon), nil
}

func connectionOptionsFromConfig(daemon *configs.DaemonConfig) connectionOptions {
	n := daemon.NATS
	if n.IsEmbedded() {
		return connectionOptions{storeDir: n.StoreDir, rollbackDisarmFile: daemon.RollbackDisarmFilePath(), signedClusterName: daemon.ClusterName}
	}
	return connectionOptions{
		natsURL: n.ExternalServerURLs, natsCredsFile: n.CredsFile, natsNKeyFile: n.NKeyFile, natsReplicas: max(n.ReplicasOfNewStreams, 1), partition: daemon.PartitionName(),
		natsLogin: n.NATSLogin, natsDomain: n.JetStreamDomain, natsMaxBytes: n.MaxStreamBytes,
		natsTLS:            nats.TLSFiles{CAFile: n.TLS.CAFile, CertFile: n.TLS.CertFile, KeyFile: n.TLS.KeyFile},
		rollbackDisarmFile: daemon.RollbackDisarmFilePath(), signedClusterName: daemon.ClusterName,
	}
}

// loadOnlyNATSSection reads only [nats] and the cluster's name. It returns nil if the file isn't valid TOML.
func loadOnlyNATSSection(file string) *configs.DaemonConfig {
	daemon := &configs.DaemonConfig{FilePath: file}
	read := struct {
		NATS        *configs.NATSConfig `toml:"nats"`
		ClusterName *string             `toml:"cluster"`
	}{&daemon.NATS, &daemon.ClusterName}
	if err := userfile.DecodeTOML(file, &read); err != nil {
		return nil
	}
	n := &daemon.NATS
	if n.StoreDir == "" {
		n.StoreDir = defaultStoreDir
	}
	for _, path := range []*string{&n.StoreDir, &n.CredsFile, &n.NKeyFile, &n.PasswordFile, &n.TokenFile, &n.TLS.CAFile, &n.TLS.CertFile, &n.TLS.KeyFile} {
		if *path != "" && !filepath.IsAbs(*path) {
			*path = filepath.Join(filepath.Dir(file), *path)
		}
	}
	return daemon
}
