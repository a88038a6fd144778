package call

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// scriptHelp holds the replies that scripts get from HELP, keyed by the name of the container command. A script can store the reply, and
// nodes of different versions must store the same bytes. So these texts never change, even if the summaries of the commands do. Scripts
// cannot call the HELP of a container that is not listed here.
var scriptHelp = map[string]string{
	"function": `FUNCTION <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
DELETE <library-name>
    Delete a library and its functions.
DUMP
    Write all libraries as a payload.
FLUSH [ASYNC | SYNC]
    Delete all libraries.
KILL
    Stop a function that has been running for too long.
LIST [LIBRARYNAME <library-name-pattern>] [WITHCODE]
    Tell about libraries and their functions.
LOAD [REPLACE] <function-code>
    Load a library.
RESTORE <serialized-value> [FLUSH | APPEND | REPLACE]
    Load the libraries of a payload.
STATS
    Tell which function runs, and how many there are.
HELP
    Print this help.`,
	"memory": `MEMORY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
DOCTOR
    Say what is striking about this node's memory.
MALLOC-STATS
    Return the figures of the Go runtime's memory, and the arena's.
PURGE
    Collect garbage and give free memory back to the system.
STATS
    Return how this node uses memory.
USAGE <key> [SAMPLES <count>]
    Return about how many bytes a key takes with its value.
HELP
    Print this help.`,
	"object": `OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
ENCODING <key>
    Return the form in which a key's value is kept.
REFCOUNT <key>
    Return the number of references to a key's value, which is always 1.
IDLETIME <key>
    Return for how many seconds a key has not been used, unless accesses are counted.
FREQ <key>
    Return how often a key is accessed, which is counted under an LFU policy only.
HELP
    Print this help.`,
	"script": `SCRIPT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
DEBUG <YES | SYNC | NO>
    Choose whether scripts run in the debugger, which there is none of.
EXISTS <sha1> [<sha1> ...]
    Tell which scripts are in the cache.
FLUSH [ASYNC | SYNC]
    Empty the cache.
KILL
    Stop a script that has been running for too long.
LOAD <script>
    Put a script into the cache.
HELP
    Print this help.`,
	"xgroup": `XGROUP <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
CREATE <key> <groupname> <<id> | $> [MKSTREAM] [ENTRIESREAD <entries_read>]
    Make a group that reads behind an id; MKSTREAM makes the stream, ENTRIESREAD says how many entries that is.
CREATECONSUMER <key> <groupname> <consumername>
    Make a consumer of a group.
DELCONSUMER <key> <groupname> <consumername>
    Remove a consumer, and count what is no longer pending.
DESTROY <key> <groupname>
    Remove a group.
SETID <key> <groupname> <<id> | $> [ENTRIESREAD <entries_read>]
    Set the id behind which a group reads, and how many entries that is.
HELP
    Print this help.`,
	"xinfo": `XINFO <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
CONSUMERS <key> <groupname>
    Tell about the consumers of a group.
GROUPS <key>
    Tell about the groups of a stream.
STREAM <key> [FULL [COUNT <count>]]
    Tell about a stream; FULL shows entries, groups, consumers and what is pending.
HELP
    Print this help.`,
}

// Help is the HELP subcommand of every container command.
func Help(ctx *Context) {
	container := ctx.Spec.Parent()
	lines := command.Help(container)
	if ctx.Scripted {
		if scriptHelp[container.Name] == "" {
			ctx.Out.Error(ErrScriptForbidden)
			return
		}
		lines = strings.Split(scriptHelp[container.Name], "\n")
	}
	ctx.Out.Array(len(lines))
	for _, line := range lines {
		ctx.Out.Status(line)
	}
}
