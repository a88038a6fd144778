package server

import (
	"crypto/tls"
	"fmt"
)

// loadTLS reads the files that the TLS parameters name. New connections use them; open ones keep the configuration that they
// were made with.
func (s *Server) loadTLS() error {
	next, err := s.node.Config.TLS()
	if err != nil {
		return fmt.Errorf("Unable to update TLS configuration: %w", err)
	}
	s.tls.Store(next)
	return nil
}

// ClusterTLS returns the present configurations for connections between nodes, accepted and dialled ones; nil without
// tls-cluster.
func (s *Server) ClusterTLS() (accept, dial *tls.Config) {
	if now := s.tls.Load(); now != nil && s.node.Config.Bool("tls-cluster") {
		return now.Nodes, now.Connector
	}
	return nil, nil
}

// JoinTLS returns the configuration for the connection to the client port of a member, to join its cluster; nil without
// tls-replication.
func (s *Server) JoinTLS() *tls.Config {
	if now := s.tls.Load(); now != nil && s.node.Config.Bool("tls-replication") {
		return now.Connector
	}
	return nil
}
