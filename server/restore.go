package server

import "github.com/redraftdb/redraft/server/controller"

// ControllerOf returns the controller of a server, through which a node restores the keys of a sharded cluster. It is nil until Attach.
func ControllerOf(s *Server) *controller.Controller { return s.groups.Controller.Load() }
