package migrate

import (
	"context"
	"strings"
)

// This file checks that the logins may run the commands of a migration, and that none of these is renamed. It sends each command with
// arguments that the command itself rejects. A server looks for the command and checks permissions first, so the error tells the cases apart.

// invalidWord is not a valid parameter, number or ACL rule.
const invalidWord = "redraft-migrate-check"

// A probe is a command that has no effect.
type probe struct {
	name string // the command, and its subcommand if it has one
	args []string
}

func (p probe) words() []string { return append(strings.Fields(p.name), p.args...) }

// refusal returns why a server does not run the command, or an empty string if it does.
func (p probe) refusal(ctx context.Context, s server) (string, error) {
	_, err := s.do(ctx, p.words()...)
	switch {
	case isUnknown(err):
		return p.name + " is renamed or disabled", nil
	case hasCode(err, "NOPERM"):
		return "the user may not run " + p.name, nil
	case isReply(err):
		return "", nil
	}
	return "", err
}

// refusals returns the refusals of several probes in one text.
func refusals(ctx context.Context, s server, probes ...probe) (string, error) {
	var all []string
	for _, p := range probes {
		refusal, err := p.refusal(ctx, s)
		if err != nil {
			return "", err
		}
		if refusal != "" {
			all = append(all, refusal)
		}
	}
	return strings.Join(all, ", and "), nil
}

func configSetProbe() probe { return probe{"CONFIG SET", []string{invalidWord, ""}} }

func replicaofProbe() probe { return probe{"REPLICAOF", []string{invalidWord, invalidWord}} }

func replconfProbe() probe { return probe{"REPLCONF", []string{invalidWord}} }

// checkOldCommands checks that the old server lets its login replicate it, and cut over.
func (c *checker) checkOldCommands(ctx context.Context) error {
	// A master rejects this form of PSYNC without starting a snapshot. Managed services refuse PSYNC with various other texts.
	_, err := c.old.do(ctx, "PSYNC", invalidWord, "0", "FAILOVER")
	switch {
	case err != nil && !isReply(err):
		return err
	case hasCode(err, "NOPERM"):
		c.fail("the old server refuses replication: the user may not run PSYNC. Log in as an administrator, or %s", importAdvice)
		return nil
	case !strings.HasPrefix(replyText(err), "ERR PSYNC FAILOVER"):
		c.fail("the old server refuses replication, as managed services do (%v); %s", err, importAdvice)
		return nil
	}
	refusal, err := refusals(ctx, c.old, replconfProbe(), probe{"FAILOVER", []string{"TIMEOUT", "0"}},
		probe{"CLIENT PAUSE", []string{invalidWord}}, replicaofProbe())
	if err != nil {
		return err
	}
	if refusal != "" {
		c.fail("the old server cannot hand over: %s. Allow that, or %s", refusal, importAdvice)
	} else {
		c.pass("the old server accepts the login, and allows replication")
	}
	return c.checkOldConfig(ctx)
}

// checkOldDataCommands checks that the comparison can read the old server, and warns about write commands that it could not replicate.
func (c *checker) checkOldDataCommands(ctx context.Context) error {
	refusal, err := refusals(ctx, c.old, probe{"SCAN", []string{invalidWord}}, probe{"TYPE", []string{invalidWord}})
	if err != nil {
		return err
	}
	if refusal != "" && !c.SkipCompare {
		c.fail("the old server's keys cannot be compared: %s. Allow reading all keys, or pass --skip-compare", refusal)
	}
	oftenRenamed := []string{"FLUSHALL", "FLUSHDB", "SWAPDB", "DEL", "UNLINK", "RENAME", "RESTORE"}
	reply, _ := c.old.do(ctx, append([]string{"COMMAND", "INFO"}, oftenRenamed...)...)
	var missing []string
	for i, description := range elements(reply) {
		if description == nil && i < len(oftenRenamed) {
			missing = append(missing, oftenRenamed[i])
		}
	}
	if len(missing) > 0 {
		c.warn("the old server has renamed or disabled %s, so it cannot replicate them. Give the nodes the same rename-command lines",
			strings.Join(missing, ", "))
	}
	return nil
}

// checkOldConfig checks that the old server can be given the login with which it will replicate the cluster.
func (c *checker) checkOldConfig(ctx context.Context) error {
	refusal, err := refusals(ctx, c.old, configSetProbe())
	if err != nil {
		return err
	}
	if refusal == "" && len(c.oldConfig) == 0 {
		refusal = "CONFIG GET is refused"
	}
	c.configurable = refusal == ""
	switch {
	case c.configurable:
	case c.clusterIsOpen():
		c.warn("on the old server, %s. The cut-over fails if that server has a masterauth", refusal)
	default:
		c.fail("the old server cannot be given a password for the cluster: %s. Allow that, or %s", refusal, importAdvice)
	}
	return nil
}

// checkClusterCommands checks that the cluster lets its login run the migration, and has the commands that the old server will send.
func (c *checker) checkClusterCommands(ctx context.Context) error {
	probes := []probe{configSetProbe(), replicaofProbe(), {"ACL SETUSER", []string{replicaUser, invalidWord}},
		{"PSYNC", []string{"?", invalidWord}}, replconfProbe()}
	refusal, err := refusals(ctx, c.cluster, probes...)
	switch {
	case err != nil:
		return err
	case refusal != "":
		c.fail("the cluster cannot take over: %s", refusal)
	default:
		c.pass("the cluster accepts the login, and allows the migration")
	}
	return nil
}
