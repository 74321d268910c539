apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
address: 10.88.0.1
tlsCertFile: server.crt
tlsPrivateKeyFile: server.key
authentication: {x509: {clientCAFile: ca.crt}}
clusterDNS: [10.88.0.1]   # no server answers, but without one each pod gets a warning
cgroupDriver: cgroupfs
volumePluginDir: /var/lib/volume-plugins
registryPullQPS: 0        # all workloads pull at once
# The machine's settings, memory and disks aren't the kubelet's to manage.
protectKernelDefaults: true
oomScoreAdj: 0
failSwapOn: false
evictionHard: {memory.available: "0%", nodefs.available: "0%", imagefs.available: "0%"}
imageGCHighThresholdPercent: 100
