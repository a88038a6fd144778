// Package kubernetes tests the Helm chart, and the manifest that is generated from it. The tests use no real Kubernetes cluster: Helm talks
// to a stand-in for the API server, and the pods run as Docker containers. `make test-chart` runs all of the tests.
package kubernetes
