package member

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// List returns the members as a table, or as JSON. It gets the overview from the first node only, and works even without a leader.
func (o *Operator) List(ctx context.Context, asJSON bool) (string, error) {
	c, err := overview.Fetch(ctx, o.contacts.connect, o.contacts.addrs[0])
	switch {
	case err != nil:
		return "", err
	case len(c.Groups) == 0:
		return "", errors.New("the node has not joined a cluster; `redraft status` says why")
	case asJSON:
		text, err := json.MarshalIndent(c.Nodes, "", "  ")
		return string(text), err
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprint(table, "ADDRESS\tID\tROLE\tSTATE\tVERSION\tGROUPS")
	for _, n := range c.Nodes {
		groups := "0"
		for _, g := range groupsOf(&c, n.ID) {
			groups += "," + strconv.Itoa(g.Number)
		}
		_, _ = fmt.Fprintf(table, "\n%s\t%s\t%s\t%s\t%s\t%s", n.Name(), n.ID, n.Role, n.Health, cmp.Or(n.Version, "-"), groups)
	}
	err = table.Flush()
	return text.String(), err
}
