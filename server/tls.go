package server

import (
	"crypto/tls"
	"time"
)

// ClusterTLS returns the current TLS configurations for incoming and outgoing connections between nodes. Both are nil without tls-cluster.
func (s *Server) ClusterTLS() (accept, dial *tls.Config) {
	if certs := s.node.Settings.TLS.Current(); certs != nil && s.node.Config.Bool("tls-cluster") {
		return certs.Nodes, certs.Connector
	}
	return nil, nil
}

// JoinTLS returns the TLS configuration for connecting to another server's client port, either to join its cluster or to migrate from it.
// It returns nil without tls-replication.
func (s *Server) JoinTLS() *tls.Config {
	if certs := s.node.Settings.TLS.Current(); certs != nil && s.node.Config.Bool("tls-replication") {
		return certs.Connector
	}
	return nil
}

// CertificateExpiry returns the expiry times of the certificates that a server has loaded, keyed by parameter name. The map is empty
// without TLS.
func CertificateExpiry(s *Server) map[string]time.Time {
	expiry := map[string]time.Time{}
	for _, e := range s.node.Settings.TLS.Expiries() {
		expiry[e.Parameter] = e.At
	}
	return expiry
}

// CertificateProblems reports whether peers would reject a loaded certificate that has not expired, and whether the automatic reload of
// the TLS files is failing.
func CertificateProblems(s *Server) (invalid, reloadFailing bool) {
	store := s.node.Settings.TLS
	return store.Defect(time.Now()) != "", store.ReloadError() != ""
}
