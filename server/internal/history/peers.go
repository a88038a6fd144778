package history

import (
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"
)

// Encode returns points in the form in which a node sends them to another.
func Encode(points []Point) ([]byte, error) { return json.Marshal(points) }

// Peers holds the points that other nodes sent most recently, so that a node's history can still be shown after the node has failed. The
// zero value is empty. Any goroutine may call the methods.
type Peers struct {
	mu   sync.Mutex
	byID map[string]received
}

type received struct {
	points []Point
	at     time.Time
}

// Store records the points that the node id has sent, in the form that Encode returns. If they cannot be decoded, the node's earlier points
// are kept. If the node has restarted, its points from before the restart are kept in front of the new points.
func (p *Peers) Store(id string, encoded []byte, now time.Time) error {
	var points []Point
	if err := json.Unmarshal(encoded, &points); err != nil {
		return err
	}
	earlier := p.Points(id, now)
	if lost := len(earlier) - len(points); lost > 1 { // a difference of one only means that a step is just ending
		points = slices.Concat(earlier[:lost], points)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byID == nil {
		p.byID = map[string]received{}
	}
	maps.DeleteFunc(p.byID, func(_ string, r received) bool { return now.Sub(r.at) > time.Duration(Length)*Step })
	p.byID[id] = received{points, now}
	return nil
}

// Points returns the points of a node up to now, the oldest first. The points since its last answer are Unknown.
func (p *Peers) Points(id string, now time.Time) []Point {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.byID[id]
	return aged(r.points, now.Truncate(Step).Sub(r.at.Truncate(Step)))
}
