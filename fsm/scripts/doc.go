// Package scripts stores the Lua code that clients have submitted: the scripts of EVAL and SCRIPT LOAD in a Cache, and the
// function libraries of FUNCTION LOAD in Libraries. Both are part of the replicated state. Package lua executes the code.
//
// A snapshot contains only sources. So a node that starts compiles every script, and runs every library to learn its functions.
// To keep startup fast, there are limits that Redis does not have. The instruction limits correspond to about two seconds each.
//
//	                 limits                                    a script or library that exceeds them
//	SCRIPT LOAD      16 MB of sources; instructions            is refused
//	EVAL             500 scripts; 4 MB; instructions           replaces the oldest ones
//	FUNCTION LOAD    64 MB of sources; instructions            is refused
//
// Starting at feature level 8, the limits on sources are 64 MB for SCRIPT LOAD and 20 MB for EVAL. The instruction limits apply starting at
// feature level 2. At an earlier level, callers pass false for the argument limitSteps.
package scripts
