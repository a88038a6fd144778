package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
	"github.com/redraftdb/redraft/server/resp"
)

// Options say what to migrate, and how.
type Options struct {
	Sides transfer.Options // Source is the old server, and Target any node of the cluster
	Stdin io.Reader        // the user's answers; nil if there are none

	DryRun       bool // stop before the first change
	Yes          bool // answer every question with yes
	SkipUsers    bool // do not copy users
	SkipSettings bool // do not copy settings
	SkipCompare  bool // do not compare the data
	Overwrite    bool // delete the data that the cluster has
}

// resumeAdvice follows an error that leaves the cluster replicating.
const resumeAdvice = "Run the same command again to continue, or end the migration with redraft migrate --cancel"

// A migration is one run of the command.
type migration struct {
	Options
	*dialog
	old     *conn
	cluster *cluster

	catchingUp sync.Mutex // guards old and cluster while the goroutines of a comparison call catchUp
}

// Run migrates the old server, or continues an earlier migration. Unless o.DryRun is set, it returns nil only if the cluster has taken
// over and the old server is its replica.
func Run(env *cli.Env, o Options) error {
	ctx, stop := env.Interruptible()
	defer stop()
	m := &migration{Options: o, dialog: newDialog(env, o.Stdin, o.Yes)}
	m.old = newConn(&m.Sides, o.Sides.Source)
	defer m.old.close()
	var err error
	m.cluster, err = connectCluster(ctx, &m.Sides)
	if err != nil {
		return printable(err)
	}
	defer m.cluster.close()
	return printable(m.run(ctx))
}

// printable replaces the control characters in an error, which may quote a server.
func printable(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(resp.OneLine(err.Error()))
}

func (m *migration) run(ctx context.Context) error {
	info, err := m.readOld(ctx)
	if err != nil {
		return err
	}
	if !m.DryRun {
		unlock, err := m.lock(ctx)
		if err != nil {
			return fmt.Errorf("%w. Nothing was changed", err)
		}
		defer unlock()
	}
	if masterOf(info) != "" {
		done, err := m.resumeCutOver(ctx, info)
		if done || err != nil {
			return err
		}
	}
	s, err := m.check(ctx)
	if err != nil {
		return fmt.Errorf("%w. Nothing was changed", err)
	}
	p, err := m.plan(ctx, s)
	switch {
	case err != nil:
		return fmt.Errorf("%w. Nothing was changed", err)
	case m.DryRun:
		m.heading("The checks have passed. This was a dry run, so nothing was changed.")
		return nil
	}
	if err := m.recheck(ctx, s); err != nil {
		return fmt.Errorf("%w. Nothing was changed", err)
	}
	if err := m.start(ctx, s, p); err != nil {
		return err
	}
	comparison, err := m.prepareCutOver(ctx, s, p)
	if err != nil {
		return fmt.Errorf("%w. %s", err, resumeAdvice)
	}
	defer m.ignoreLostTerminal()()
	err = m.cutOver(ctx, s, comparison)
	switch {
	case errors.Is(err, errDiverged), errors.Is(err, errRestartedAsMaster):
		return err
	case err != nil:
		return fmt.Errorf("%w. %s", err, resumeAdvice)
	}
	return m.finish(ctx)
}

// ignoreLostTerminal keeps the process alive if its terminal or its output is closed, until restore is called. Otherwise a dropped SSH
// session could leave the old server paused, or both sides accepting writes.
func (m *migration) ignoreLostTerminal() (restore func()) {
	return m.env.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE)
}

// readOld returns the old server's INFO. If a FAILOVER there is still waiting for its target, readOld first waits for the outcome.
func (m *migration) readOld(ctx context.Context) (fields, error) {
	for giveUp := time.Now().Add(2 * failoverTimeout); ; {
		info, err := readInfo(ctx, m.old)
		if err != nil {
			return nil, fmt.Errorf("connecting to the old server at %s: %w", m.old.addr, m.old.explain(err))
		}
		if info["master_failover_state"] != failoverWaiting || time.Now().After(giveUp) {
			return info, nil
		}
		if err := sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

// isMember reports whether addr is an address that a node announces.
func (m *migration) isMember(addr string) bool {
	return slices.ContainsFunc(m.cluster.members, func(member string) bool { return strings.EqualFold(member, addr) })
}

// A plan is what the user has agreed to copy.
type plan struct {
	settings []setting
	users    []userChange
}

// plan shows how the settings and users differ, and asks all questions that precede the first change.
func (m *migration) plan(ctx context.Context, s *survey) (p plan, err error) {
	p.settings = m.showSettings(s)
	copies, err := m.offer(ctx, len(p.settings), m.SkipSettings, "setting")
	if err != nil {
		return p, err
	}
	if !copies {
		p.settings = nil
	}
	p.users, err = m.showUsers(ctx, s)
	if err != nil {
		return p, err
	}
	copies, err = m.offer(ctx, len(p.users), m.SkipUsers, "user")
	if !copies {
		p.users = nil
	}
	if err != nil || s.contents == "" || m.DryRun {
		return p, err
	}
	m.heading("The cluster %s, which --overwrite discards.", s.contents)
	if s.hasTakenOver() {
		m.say("It has already taken over, so it may have writes that the old server lacks.")
	}
	agreed, err := m.confirm(ctx, "Delete all data in the cluster?")
	if err == nil && !agreed {
		err = errors.New("the cluster is not empty")
	}
	return p, err
}

// offer reports whether to copy count settings or users.
func (m *migration) offer(ctx context.Context, count int, skipped bool, noun string) (bool, error) {
	switch {
	case count == 0:
		return false, nil
	case skipped:
		m.say("No %ss are copied, because of --skip-%[1]ss.", noun)
		return false, nil
	case m.DryRun:
		return false, nil
	}
	return m.confirm(ctx, "Copy "+plural(count, noun)+"?")
}

// prepareCutOver takes a migration that has started to the point where the user has agreed to cut over. The comparison is nil with
// SkipCompare.
func (m *migration) prepareCutOver(ctx context.Context, s *survey, p plan) (*transfer.LiveComparison, error) {
	if err := m.copyUsers(ctx, p.users); err != nil {
		return nil, err
	}
	if err := m.awaitCaughtUp(ctx); err != nil {
		return nil, err
	}
	m.say("  the cluster has caught up")
	comparison, err := m.compare(ctx)
	if err != nil {
		return nil, err
	}
	return comparison, m.confirmCutOver(ctx, s)
}

// Cancel ends a migration that has not cut over. It only connects to the cluster.
func Cancel(env *cli.Env, o Options) error {
	ctx, stop := env.Interruptible()
	defer stop()
	c, err := connectCluster(ctx, &o.Sides)
	if err != nil {
		return printable(err)
	}
	defer c.close()
	d := newDialog(env, nil, false)
	state, err := c.state(ctx)
	if err != nil {
		return printable(err)
	}
	if state["migration_stage"] == stageNone {
		d.say("The cluster is not migrating.")
		return nil
	}
	if err := c.stopFollowing(ctx); err != nil {
		return printable(err)
	}
	info, err := c.info(ctx, "keyspace")
	if err != nil {
		return printable(err)
	}
	keys, _ := info.keys()
	d.say("The migration from %s is canceled. The cluster has %s, and accepts writes.", state["migration_source"], plural(keys, "key"))
	return nil
}
