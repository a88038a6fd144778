package command

import "strings"

// Absent looks up a Redis or Valkey command that may be missing from a node's Table, by its full name in any case. It returns nil for other
// names. Files that were written for Redis or Valkey may name such a command in ACL rules and in rename-command. The result has only Name,
// which is the full name, and Categories.
func Absent(name string) *Spec {
	s := &Spec{Name: strings.ToLower(name)}
	switch s.Name {
	case "asking": // ASKING exists only in cluster mode
		s.Categories = CatConnection | CatFast
	case "failover", "cluster|syncslots":
		s.Categories = CatAdmin | CatDangerous
	case "vadd", "vrem", "vsetattr": // released versions lack vector sets, but accept rules about them
		s.Categories = CatWrite
	case "vcard", "vdim", "vemb", "vgetattr", "vinfo", "vismember", "vlinks", "vrandmember", "vrange", "vsim":
		s.Categories = CatRead
	default:
		if container, _, _ := strings.Cut(s.Name, "|"); container != "sentinel" { // ACL users also apply to the Sentinel port
			return nil
		}
		s.Categories = CatAdmin | CatDangerous
	}
	return s
}
