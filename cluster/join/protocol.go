package join

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/link"
)

// ProtocolVersion is the version of everything that all nodes must have in common. A node with a different version cannot join.
const ProtocolVersion = 1

// Architecture must be the same on all nodes of a cluster. Otherwise the results of floating-point calculations could differ.
const Architecture = runtime.GOARCH

// maxAttempts is how many nodes Send asks at most, as it follows redirects.
const maxAttempts = 3

// The kinds of requests that a node makes about its own membership. The strings are part of the protocol.
const (
	KindJoin     = "join"     // become a member without a vote
	KindAnnounce = "announce" // change the node's addresses
	KindPromote  = "promote"  // get a vote, if the node is not too far behind
	KindCheck    = "check"    // find out whether the node's data belongs to this cluster
	KindRecover  = "recover"  // take part again after a loss of data
	KindRemoved  = "removed"  // find out whether the node's removal from the cluster is committed
	KindWithdraw = "withdraw" // undo a join, because the node cannot finish its start
)

// UnknownKind is the start of the message with which a node refuses a request of a kind that it does not know. It is part of the protocol.
const UnknownKind = "unknown question"

// Request is a node's request about its own membership. It is sent as JSON.
type Request struct {
	Kind string `json:"what"`
	// ID, Addr and Client are the id of the node, its cluster address, and its address for clients.
	ID     string `json:"id"`
	Addr   string `json:"addr"`
	Client string `json:"client"`
	// ClusterID is empty if the node belongs to no cluster yet.
	ClusterID string `json:"cluster_id,omitempty"`
	// Version and Arch are the node's ProtocolVersion and Architecture.
	Version int    `json:"version"`
	Arch    string `json:"arch"`
	// Applied is the last index that the node has applied. For KindWithdraw it is the Index of the response to the join.
	Applied uint64 `json:"applied,omitempty"`
	// Heartbeat and Lease are the timeouts of the node in ms.
	Heartbeat int64 `json:"heartbeat,omitempty"`
	Lease     int64 `json:"lease,omitempty"`
	// Level is the newest feature level that the node can apply.
	Level uint64 `json:"level,omitempty"`
	// Settings are Client.Settings. They are set for KindJoin.
	Settings []byte `json:"settings,omitempty"`
}

// Name returns the node's name for log lines and errors: its address for clients, or its id if it has none.
func (r *Request) Name() string { return cmp.Or(r.Client, r.ID) }

// Response is the answer to a Request, as JSON.
type Response struct {
	ClusterID string `json:"cluster_id"`
	// Leader is set if the answering node does not lead. The request must then be sent to the node that Leader names.
	Leader *Leader `json:"leader,omitempty"`
	// Refused is why the request was refused. Permanent says that retrying is pointless.
	Refused   string `json:"refused,omitempty"`
	Permanent bool   `json:"final,omitempty"`
	// Voter says that the requesting node is a voter after this request.
	Voter bool `json:"voter,omitempty"`
	// Added says that the node was not a member before it asked to join, so KindWithdraw can undo the join.
	Added bool `json:"added,omitempty"`
	// Term and Index identify an entry that was acknowledged by a majority that excludes the requesting node. Candidate is the address
	// under which the leader stood for election in Term. They are set for KindJoin, KindRecover and KindAnnounce. A leader of an
	// earlier version leaves them out.
	Term      uint64 `json:"term,omitempty"`
	Index     uint64 `json:"index,omitempty"`
	Candidate string `json:"candidate,omitempty"`
	// Members are the members, with the addresses at which the answering node has found them. LastTerm and LastIndex identify the
	// last entry in its log. They are set for KindCheck.
	Members  []datadir.Member `json:"members,omitempty"`
	LastTerm uint64           `json:"last_term,omitempty"`
	// LastIndex is nil in the answer of an older version, and 0 for an empty log.
	LastIndex *uint64 `json:"last_index,omitempty"`
	// Removed says that the node is not a member, and that the entry that removed it is committed. It answers KindRemoved.
	Removed bool `json:"removed,omitempty"`
	// Recovering is the id of the answering node if it cannot help, because it has lost data itself.
	Recovering string `json:"recovering,omitempty"`
}

// Leader names the leader, as far as the answering node knows. Both fields are empty if it knows none.
type Leader struct {
	ID   string `json:"id,omitempty"`
	Addr string `json:"addr,omitempty"`
}

// Err returns the refusal of a request as an error, or nil.
func (r *Response) Err() error {
	switch {
	case r.Refused == "":
		return nil
	case r.Permanent:
		return &permanentError{r.Refused}
	default:
		return errors.New(r.Refused)
	}
}

// permanentError is an error that does not go away by itself.
type permanentError struct{ text string }

// Error returns the text.
func (e *permanentError) Error() string { return e.text }

// Permanent returns the error in err's chain that retrying cannot fix, or nil if there is none. A wrong secret is not permanent: the other
// node may be restarted with the right one.
func Permanent(err error) error {
	var permanent *permanentError
	switch {
	case errors.As(err, &permanent):
		return permanent
	case errors.Is(err, link.ErrCluster):
		return link.ErrCluster
	case errors.Is(err, link.ErrVersion):
		return link.ErrVersion
	default:
		return nil
	}
}

// NewRequest returns a request from this node. applied is the last index that the node has applied.
func (c *Client) NewRequest(kind string, applied uint64) *Request {
	return &Request{
		Kind:      kind,
		ID:        c.NodeID,
		Addr:      c.Addr(),
		Client:    c.ClientAddr,
		ClusterID: c.Dir.Identity().ClusterID,
		Version:   ProtocolVersion,
		Arch:      Architecture,
		Applied:   applied,
		Heartbeat: c.HeartbeatTimeout.Milliseconds(),
		Lease:     c.LeaseTimeout.Milliseconds(),
		Level:     c.Level,
	}
}

// ErrNoLeader is the error of Send if the node that was asked knows no leader.
var ErrNoLeader = errors.New("the cluster has no leader at the moment")

// Send sends a request to the node at addr, or to the leader that the node names. An error may be a refusal; see Permanent.
func (c *Client) Send(ctx context.Context, addr string, request *Request) (*Response, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	for range maxAttempts {
		b, err := c.Call(ctx, addr, body)
		if errors.Is(err, link.ErrSelf) {
			return nil, errStillLeader
		}
		if err != nil {
			return nil, err
		}
		var response Response
		if err := json.Unmarshal(b, &response); err != nil {
			return nil, fmt.Errorf("a message that cannot be read: %w", err)
		}
		if response.Recovering != "" {
			c.recovering.add(response.Recovering)
		}
		if err := response.Err(); err != nil {
			return nil, err
		}
		switch {
		case response.Leader == nil:
			return &response, nil
		case response.Leader.ID == c.NodeID:
			return nil, errStillLeader
		case response.Leader.Addr == "" || response.Leader.Addr == addr:
			return nil, ErrNoLeader
		}
		addr = response.Leader.Addr
	}
	return nil, errors.New("the nodes do not agree on the leader")
}
