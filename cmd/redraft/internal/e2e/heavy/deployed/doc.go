// Package deployed tests the Helm chart on a real Kubernetes cluster, with the commands that the manual gives. In most tests, clients write
// throughout, and each step logs how long their writes have paused. `make test-kubernetes` starts the cluster, and runs the tests.
package deployed
