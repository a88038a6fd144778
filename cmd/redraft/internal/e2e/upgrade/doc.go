// Package upgrade tests this version with the programs and the data directories of earlier versions.
package upgrade
