// Package operations tests the commands of the manual, and the packages. Its tests run in network namespaces, so they need Linux and root.
package operations
