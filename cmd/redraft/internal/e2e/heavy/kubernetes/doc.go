// Package kubernetes tests the Helm chart, and the manifest that is generated from it. Helm talks to a stand-in for the API server, and
// the pods run as Docker containers. `make test-chart` runs all of the tests. Package deployed has those that need a real cluster.
package kubernetes
