// Package saved records the settings of the standard logger just before capnslog replaces them.
//
// Among the packages whose imports are already initialized, Go next initializes the one whose import path sorts first. capnslog imports
// log/syslog, which imports log and net. This package imports these two as well, and its path sorts before log/syslog, so it runs as late
// as it can while still preceding capnslog. It must import nothing that log/syslog does not.
package saved

import (
	"log"
	_ "net" // for the order of initialization
)

var (
	output = log.Writer()
	flags  = log.Flags()
	prefix = log.Prefix()
)

// Restore gives the standard logger the recorded settings.
func Restore() {
	log.SetOutput(output)
	log.SetFlags(flags)
	log.SetPrefix(prefix)
}
