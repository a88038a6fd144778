package simulator

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/simdisk"
)

// This file counts rare code paths. If a change kept the simulator from reaching them, its runs would still pass. To catch that, a long
// batch of runs fails if any path was never reached.

// The paths that the simulator detects itself, without a node's log.
const (
	pathInstallDuringMove = "snapshot installed during a move"
	pathCrashPoint        = "crash at a chosen point"
	pathIOError           = "I/O error"
	pathTornLog           = "crash tears the log"
	pathDroppedLog        = "crash drops the end of the log"
	pathLostName          = "crash undoes a change of a name"
	pathLostRename        = "crash undoes a rename"
	pathCloneRefused      = "clone refused"
	pathCloneTookOver     = "clone takes over"
	pathFork              = "clones forked"
	pathReplay            = "digests compared after a replay"
	pathProbe             = "read at a deposed leader"
	pathAbandoned         = "write abandoned"
	pathLateSnapshot      = "commit despite a late snapshot"
	pathReplaced          = "node replaced in turn"
	pathArchives          = "archives compared"
	pathGroupArchives     = "archives of a data group compared"
	pathBackup            = "backup file verified"
	pathBucket            = "restored from the bucket"
	pathZoneLost          = "all slots served without a zone"
	pathSpanning          = "appends across groups"
	pathWide              = "appends across three groups or more"
	pathConflict          = "concurrent appends conflict"
	pathUncertain         = "appends across groups are uncertain"
	pathAppendsRestored   = "appends checked after a restore"
	pathChain             = "chain of appends under lag"
	pathTransfer          = "transfer across groups"
	pathBankRestored      = "bank checked after a restore"
	pathPop               = "pop across groups"
	pathStep              = "fault at the step " // followed by the step's name
)

const installMessage = "raft: Installed remote snapshot"

// loggedPaths are the paths that a node logs, each with the beginning of its message.
var loggedPaths = []struct{ name, message string }{
	{"snapshot installed", installMessage},
	{"crash during an installation", "a snapshot was received, and the log from before it is removed now"},
	{"log compacted", "compacting logs"},
	{"conflicting entries removed", "raft: clearing log suffix"},
	{"leader without a majority", "this node gives up its leadership"},
	{"recovery from lost data", lostDataMessage},
	{"member at a new address", "a member was found at a new address"},
	{"node stops for its disk", "this node cannot go on"},
	{"writes refused for space", "disks are nearly full"},
	{"leader yields for space", "this node's disk is nearly full"},
	{"snapshot fails", "no snapshot could be taken"},
	{"feature level raised", "the feature level was raised"},
	{"wrong clock noticed", "the clock of "},
	{"group dropped", "this node has deleted its copy of a group"},
	{"subscribers disconnected", "subscribers disconnected"},
	{"blocked clients passed over", "a node does not answer; its clients that wait for data"},
	{"blocked clients dropped", "blocked commands of a node's clients are dropped"},
	{"feed damaged", "this node lacks a part of the change feed"},
	{"gap in the archive", "this node cannot archive some entries"},
}

// pathNames returns the names of all paths.
func pathNames() []string {
	names := []string{pathInstallDuringMove, pathCrashPoint, pathIOError, pathTornLog, pathDroppedLog, pathLostName, pathLostRename,
		pathCloneRefused, pathCloneTookOver, pathFork, pathReplay, pathProbe, pathAbandoned, pathLateSnapshot, pathReplaced, pathArchives,
		pathGroupArchives, pathBackup, pathBucket, pathZoneLost, pathSpanning, pathWide, pathConflict, pathUncertain, pathAppendsRestored,
		pathChain, pathTransfer, pathBankRestored, pathPop}
	for _, p := range loggedPaths {
		names = append(names, p.name)
	}
	for _, step := range inject.StepNames() {
		names = append(names, pathStep+step)
	}
	return names
}

// paths counts the paths of one run. Any goroutine may use it.
type paths struct {
	mu       sync.Mutex
	counts   map[string]int
	lastStep map[int]time.Time // the time of the last step of a move from or to each group
}

// moveWindow is how long a slot move counts as under way after one of its steps has begun.
const moveWindow = 500 * time.Millisecond

func (p *paths) add(name string) { p.addCount(name, 1) }

func (p *paths) addCount(name string, count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts == nil {
		p.counts = map[string]int{}
	}
	p.counts[name] += count
}

// addLine counts the paths that a log message reveals. group is the group that the message is about.
func (p *paths) addLine(group int, message string) {
	for _, logged := range loggedPaths {
		if strings.HasPrefix(message, logged.message) {
			p.add(logged.name)
		}
	}
	if message == installMessage && p.isMoving(group) {
		p.add(pathInstallDuringMove)
	}
}

func (p *paths) noteMove(from, to int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastStep == nil {
		p.lastStep = map[int]time.Time{}
	}
	p.lastStep[from], p.lastStep[to] = time.Now(), time.Now()
}

func (p *paths) isMoving(group int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.lastStep[group]) < moveWindow
}

func (p *paths) addLosses(l simdisk.Losses) {
	isSegment := func(path string) bool { return strings.HasSuffix(path, ".wal") }
	for name, reached := range map[string]bool{
		pathTornLog:    slices.ContainsFunc(l.Torn, isSegment),
		pathDroppedLog: slices.ContainsFunc(l.Dropped, isSegment),
		pathLostName:   l.Names > 0,
		pathLostRename: l.Renames > 0,
	} {
		if reached {
			p.add(name)
		}
	}
}

// all returns how often each path was reached, including the paths that the injector has counted in t. It leaves out the paths that were
// not reached.
func (p *paths) all(t inject.Tally) map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	counts := map[string]int{pathReplay: t.Replays, pathProbe: t.Probes, pathAbandoned: t.Abandoned, pathLateSnapshot: t.LateSnapshots,
		pathReplaced: t.Replaced}
	maps.Copy(counts, p.counts)
	for step, count := range t.Steps {
		counts[pathStep+step] = count
	}
	maps.DeleteFunc(counts, func(_ string, count int) bool { return count == 0 })
	return counts
}
