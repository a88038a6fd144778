package limits

import (
	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/replication"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// Indexes of words in client-output-buffer-limit.
const normalHard, normalSoft, pubsubHard, pubsubSoft = 1, 2, 9, 10

// cutOff is the log line for a client beyond its output limit.
const cutOff = `client-output-buffer-limit.* bytes=\d{7,} hard=LIMIT`

// longCommands are flags with which limits other than the query buffer's can be reached.
var longCommands = []string{"--client-query-buffer-limit", "5gb", "--max-item-bytes", "1mb"}

// cases is in the same order as the page.
var cases = []limitCase{
	{what: "an argument", try: setAndGet, lowered: 2 * mib, peakMiB: 4*512 - idleMiB, seconds: 30,
		refusal: `SIZE bytes, and proto-max-bulk-len is LIMIT`},
	{what: "a string that APPEND or SETRANGE extends", try: growString, lowered: 2 * mib, peakMiB: 512, seconds: 5,
		refusal: `\(proto-max-bulk-len\)$`},
	{what: "a command", try: longCommand("EXISTS"), lowered: 2 * mib, margin: 8 * kib, peakMiB: 1100, seconds: 15,
		refusal: `\d+ bytes of an incomplete command, and client-query-buffer-limit is LIMIT`},
	{what: "a transaction", try: transaction, lowered: 2 * mib, margin: 64 * kib, flags: []string{"--max-item-bytes", "1mb"},
		peakMiB: 3500, seconds: 60, refusal: `client-query-buffer-limit.* \d+ bytes, and the limit is LIMIT`},
	{what: "a pipeline that is sent before any reply is read", try: unreadPipeline, lowered: 8 * mib, percent: 1, unseen: socketBytes,
		peakMiB: 1200, seconds: 20, refusal: `\d+ bytes of commands .* client-query-buffer-limit is LIMIT`},
	{what: "an inline command, as telnet sends it", try: inlineCommand, refusal: `too big inline request$`},
	{what: "a write", try: longCommand("DEL"), lowered: 2 * mib, margin: 100, flags: longCommands, peakMiB: 14500, seconds: 200,
		refusal: `max-upload-bytes.* \d+ bytes, and the limit is LIMIT`},
	{what: "all large writes in progress", elsewhere: "fsm/internal/components/uploads.TestUploadsAreLimited"},
	{what: "the number of large writes in progress", constant: upload.MaxCount, elsewhere: "fsm/internal/components/uploads.TestUploadsAreLimited"},
	{what: "a write other than RESTORE, during an upgrade from 0.1.0", elsewhere: "server.TestLongWritesNeedLevel"},

	{what: "clients per node", try: manyClients, lowered: 20, peakMiB: 280, seconds: 10, refusal: `max number of clients reached$`},
	{what: "a reply", try: longReply, word: normalHard, lowered: 2 * mib, silent: true, margin: 16 * kib, peakMiB: 1100, seconds: 10,
		refusal: `at least \d+ bytes, and client-output-buffer-limit is LIMIT`},
	{what: "replies that stay unread for a minute", word: normalSoft, elsewhere: "server/internal/session.TestSoftLimit"},
	{what: "messages queued for a subscriber", try: longMessage, word: pubsubHard, lowered: 2 * mib, margin: 100, peakMiB: 100,
		seconds: 2, refusal: cutOff},
	{what: "messages that stay unread for a minute", word: pubsubSoft, elsewhere: "server/internal/session.TestSoftLimit"},
	{what: "time without reading any of a pending reply", constant: int64(resp.DefaultLimits().WriteTimeout.Seconds()),
		elsewhere: "server/resp.TestConnWriteTimeout"},
	{what: "keys that all blocked clients wait for", try: awaitKeys, long: within, peakMiB: 300, seconds: 5,
		refusal: `500,000 of them.* SIZE keys`},
	{what: "the commands of all blocked clients", try: awaitLongKey, long: within | beyond, margin: 200, peakMiB: 3500, seconds: 40,
		refusal: `256 MB.* \d{9} bytes`},
	{what: "what one write sends to Redis replicas", constant: replication.MaxEntryBytes, elsewhere: "fsm/internal/components/replicas.TestHugeEntryBreaksReplication"},

	{what: "work per write or transaction", try: work, lowered: 2e6, percent: 2, flags: []string{"--lua-max-steps", "1000"}, seconds: 20,
		refusal: `max-command-work.* at least \d+ units, and the limit is LIMIT`},
	{what: "work per uninterruptible step of a read, such as a sort", elsewhere: "fsm.TestKeysBeyondLimitOfWork"},
	{what: "SRANDMEMBER, HRANDFIELD or ZRANDMEMBER with a negative count", try: draw, long: within, peakMiB: 200, seconds: 20,
		flags: []string{"--max-command-work", "2000000000"}, refusal: `^-ERR value is out of range: SIZE elements, and the limit is LIMIT$`},
	{what: "the result of SORT with several GET patterns", try: sortWithPatterns, long: within, peakMiB: 2000, seconds: 20,
		refusal: `\d+ elements, and the limit is LIMIT`},
	{what: "matching the pattern of PUBSUB CHANNELS", elsewhere: "server.TestListingWithExpensivePattern"},
	{what: "delivering the messages of one write", elsewhere: "server.TestExpensiveMessages"},

	{what: "a script that writes", try: script("for i = 1, n do end"), lowered: 1e6, percent: 1, seconds: 20, refusal: `lua-max-steps.*LIMIT`},
	{what: "a read-only script, once a write has arrived", elsewhere: "fsm/internal/machine.TestEntriesPassReaders"},
	{what: "memory per script", try: script("local t = {} for i = 1, n / 65536 do t[i] = string.rep('x', 65536) end"),
		lowered: 8 * mib, percent: 3, peakMiB: 1400, seconds: 10, refusal: `lua-max-memory.*LIMIT`},
	{what: "nested calls", try: script("local function f(i) if i < n then f(i + 1) end end f(1)"), margin: 5, refusal: `stack overflow`},
	{what: "the source of a script or library", try: load("SCRIPT LOAD", "return %d", longest), long: within, peakMiB: 100, seconds: 3,
		refusal: `longer than LIMIT bytes: it has SIZE`},
	{what: "nesting in source code", try: nestedSource, margin: 5, refusal: `LIMIT`},
	{what: "all scripts loaded with SCRIPT LOAD", try: load("SCRIPT LOAD", "return %d", 15*mib), long: within | beyond, peakMiB: 200, seconds: 10,
		refusal: `SIZE bytes, and the limit is LIMIT`},
	{what: "scripts cached by EVAL", try: evalMany, refusal: `^-NOSCRIPT`},
	{what: "all libraries", try: load("FUNCTION LOAD", "#!lua name=l%d\nredis.register_function('f%[1]d', function() end)", 15*mib),
		long: within | beyond, peakMiB: 200, seconds: 10, refusal: `LIMIT`},

	{what: "databases", try: lastDatabase, refusal: `DB index is out of range$`},
	{what: "keys and small values per database", constant: arena.Capacity / 8 * 7, elsewhere: "fsm/internal/machine.TestRoom"},
	{what: "memory in a container", elsewhere: "server.TestCgroupLimit"},
	{what: "a token", elsewhere: "cmd/redraft/internal/e2e/routing.TestOnceRefusals"},
	{what: "how long a token is kept", elsewhere: "fsm/internal/components/tokens.TestOnceLifetime"},
	{what: "a reply that is kept with a token", elsewhere: "fsm/internal/once.TestLargestReply"},
	{what: "a stream entry", try: streamEntry, constant: listpack.MaxSize, long: within | beyond, flags: longCommands,
		peakMiB: 5600, seconds: 60, refusal: `too large to be stored$`},

	{what: "groups", constant: clustermap.MaxGroups, elsewhere: "fsm/clustermap.TestMaxGroups"},
	{what: "a command or transaction sent to a node that does not hold its keys", try: relayedCommand, constant: relay.MaxCommands,
		long: within | beyond, margin: 100, flags: longCommands, peakMiB: 2200, seconds: 60, refusal: `\d+ bytes, .* can pass on LIMIT`},
	{what: "the values that one command copies from or to another group", elsewhere: "cmd/redraft/internal/e2e/crossgroup.TestFeatures"},
	{what: "a key that is constantly overwritten while its slot moves",
		elsewhere: "server/mover.TestKeyThatIsAlwaysReplacedCancelsTheMoveOfItsSlot"},
	{what: "a group's messages that a node outside the group has not fetched yet", elsewhere: "server/internal/remote.TestBacklogIsBounded"},
}
