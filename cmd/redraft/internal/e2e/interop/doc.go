// Package interop tests how data gets in and out: backups, restores, imports, and the exchange with redis-server.
package interop
