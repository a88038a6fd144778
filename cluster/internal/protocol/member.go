package protocol

import (
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/join"
)

// MemberRequest is the body of CallMember. Earlier versions neither send nor read the claim.
type MemberRequest struct {
	join.Request
	Claim *fence.Claim `json:"claim,omitempty"`
}

// MemberResponse is the answer to CallMember. The fields that it adds to join.Response answer a claim.
type MemberResponse struct {
	join.Response
	Verdict   fence.Verdict `json:"verdict,omitempty"`
	Incumbent string        `json:"incumbent,omitempty"` // with fence.Duplicate: the address of the process that is the member
	Leads     bool          `json:"leads,omitempty"`     // the receiver is the leader
	HasLeader bool          `json:"has_leader,omitempty"`
	Named     []string      `json:"named,omitempty"` // other addresses at which members may be reachable
	Lock      string        `json:"lock,omitempty"`  // the receiver's own lock ID, unless it is a newcomer
}

// IsEarlierVersion reports whether the response comes from a version that ignores claims. It is meaningful only if the request had a claim.
func (r *MemberResponse) IsEarlierVersion() bool { return r.Verdict == "" }
