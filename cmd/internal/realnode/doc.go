// Package realnode has only tests, which make test-node runs. They follow docs/kubernetes.md on a Kubernetes node with a
// real kubelet and containerd, and with the image and chart in dist/.
//
// The node has no route out, can't change the machine's sysctls, and ends with the test. Its scripts are in testdata/node.
//
// Start reading at stories_long_test.go.
package realnode
