package subcommands

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

func (p *Program) recoverCommand() cli.Command {
	return cli.Command{
		Name: "recover", Usage: "[--flags-of PID] [file] [flags]", Files: true,
		Summary: "turn a stopped node into a new cluster after a majority is permanently lost",
		Details: "Pass the configuration file and the flags that the node normally runs with. The command shows what is left of the cluster, " +
			"and changes nothing unless you add --force-new-cluster. See docs/recovery.md for the steps.",
		Define: func(flags *pflag.FlagSet) cli.Run { return withFlagsOf(flags, p.recoverCluster) }, PassOn: cmdline.Flags,
	}
}

// recoverCluster turns a node into a new cluster when a majority of the voters is permanently lost. args are the node's usual flags. It
// first shows what is left of the cluster, and changes nothing unless --force-new-cluster names the cluster.
func (p *Program) recoverCluster(args []string) error {
	line, err := cmdline.Parse(args, p.Getenv)
	if err != nil {
		return err
	}
	confirmed := line.Node.Config.Get("force-new-cluster")
	offline, err := p.newOffline(line.Node)
	if err != nil {
		return err
	}
	defer offline.Close()
	survey, err := offline.Survey(p.Context)
	if err != nil {
		return err
	}
	p.Printf("%s", surveyText(survey))
	if err := refuseRecovery(survey); err != nil {
		return err
	}
	advice := recoveryAdvice
	nextSteps := stepsAfterCreation(line.Node.Config)
	if len(survey.Members) == 1 {
		advice = onlyNodeAdvice
		nextSteps = "Start it with its usual flags.\n"
	}
	switch confirmed {
	case "":
		p.Printf(advice, survey.ClusterID)
		return nil
	case survey.ClusterID: // confirmed
	default:
		return fmt.Errorf("--force-new-cluster names cluster %s, and this node belongs to %s", confirmed, survey.ClusterID)
	}
	id, err := offline.Recover(p.Context, confirmed)
	if id == "" {
		return err
	}
	p.Printf("\nThis node is cluster %s now. %s", id, nextSteps)
	p.Printf("%s", stepsForGroups(offline.Machine().ClusterMap()))
	return err
}

// stepsForGroups returns instructions for recovering the data groups in m after a new cluster has been created. It lists only the groups
// that have slots, because the new cluster drops the others by itself, and RAFT ABANDON rejects a group that is gone. The result is empty
// if no data group has slots.
func stepsForGroups(m *clustermap.Map) string {
	var numbers []string
	for _, g := range m.Groups[1:] {
		if !g.Slots.IsEmpty() {
			numbers = append(numbers, strconv.Itoa(g.Number))
		}
	}
	if len(numbers) == 0 {
		return ""
	}
	return fmt.Sprintf(`
The cluster was spread, and its data groups do not run in the new cluster. Their keys are still in the directories group-N of the nodes.
DO NOT EMPTY the directories of the other nodes: move only node.json and group-0 away before they join. Then send
    RAFT ABANDON %s
and salvage each of these groups with RAFT SALVAGE. docs/recovery.md describes the steps.
`, strings.Join(numbers, " "))
}

// recoveryAdvice is printed after the table of members. It is a format string whose argument is the cluster ID.
const recoveryAdvice = `
Nothing has been changed. You can make this node a new cluster of its own.
- Writes that only the lost nodes had will be missing, also acknowledged ones.
- A node that only has a new address is not lost. Start all nodes with --join then.
- The other nodes cannot take part again with their old directories. Make sure that no lost node is started with one: a majority
  of them would go on as the old cluster beside the new one.
To do it, repeat this command with --force-new-cluster %s
`

// onlyNodeAdvice is recoveryAdvice for a cluster of one node.
const onlyNodeAdvice = `
Nothing has been changed. This node can go on with the data that it can read. Acknowledged writes may be missing then.
To do it, repeat this command with --force-new-cluster %s
`

// stepsAfterCreation returns the instructions to print after this node has been turned into a new cluster that other nodes will join.
func stepsAfterCreation(c *config.Config) string {
	if c.Int("bootstrap-expect") != 0 { // such a node needs --join, and never creates a cluster alone
		return "Start it and the other nodes with their usual flags, the others with empty directories.\n"
	}
	return `Start it with its usual flags, without --join this time.
Then start the other nodes with empty directories and with --join.
When they have joined, put --join back in this node's flags if it had it.
`
}

// newOffline returns a node.Offline for the node with options o. The Offline logs only errors.
func (p *Program) newOffline(o node.Options) (*node.Offline, error) {
	o.Log = cmdline.NewLog(p.Stderr, slog.LevelError)
	o.Process.Version = p.Version
	o.Network = p.Network
	return node.NewOffline(o)
}

// refuseRecovery returns an error if no new cluster is needed, if this node has no readable data, or if another node has or may have more
// data.
func refuseRecovery(s *cluster.Survey) error {
	if s.HasMajority() {
		return errors.New("a majority of the voters is left, and nothing has to be given up: start this node as always")
	}
	self := &s.Members[0]
	if self.Last == 0 {
		return errors.New("this node has no data that can be read: choose another one. If there is none, start with an empty directory")
	}
	for _, m := range s.Members[1:] {
		if m.Undecided && m.Intact {
			return fmt.Errorf("node %s at %s runs an older version, and may have more data than this one: "+
				"restart it with this version and its directory, and try again", m.ID, m.Addr)
		}
		if m.Undecided {
			return fmt.Errorf("node %s at %s runs, and may have more data than this one: try again when it says how much it has, "+
				"or see its log", m.ID, m.Addr)
		}
		if m.Compare(self) > 0 {
			return fmt.Errorf("node %s at %s has more data than this one: stop it, and run this command there", m.ID, m.Addr)
		}
	}
	return nil
}

// surveyText returns a table of the members, and says which entries this node has lost.
func surveyText(s *cluster.Survey) string {
	rows := new(strings.Builder)
	fmt.Fprintln(rows, "node\taddress\tlast term\tlast index\t")
	for i, m := range s.Members {
		var notes []string
		if i == 0 {
			notes = append(notes, "this node")
		}
		if !m.Voter {
			notes = append(notes, "no vote")
		}
		if m.Problem != "" {
			notes = append(notes, cmdline.OneLine(m.Problem))
		}
		term, last := "?", "?"
		if m.Last > 0 {
			term, last = fmt.Sprint(m.LastTerm), fmt.Sprint(m.Last)
		}
		fmt.Fprintf(rows, "%s\t%s\t%s\t%s\t%s\n", m.ID, m.Addr, term, last, strings.Join(notes, "; "))
	}
	out := new(strings.Builder)
	fmt.Fprintf(out, "cluster %s\n\n", s.ClusterID)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, err := w.Write([]byte(rows.String()))
	_ = errors.Join(err, w.Flush()) // writing to a strings.Builder cannot fail
	if self := s.Members[0]; s.Reached > self.Last {
		fmt.Fprintf(out, "\nThis node has lost the entries from %d to at least %d. Their writes are missing if you go on with this node.\n",
			self.Last+1, s.Reached)
	}
	return out.String()
}
