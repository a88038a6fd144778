// Package operations tests the commands that the manual shows, and the distribution packages. Its tests run in network namespaces, so they
// need Linux and root.
package operations
