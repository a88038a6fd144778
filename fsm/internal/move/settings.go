package move

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

// settings are the feature level and the parameters on which the result of an effect depends. They travel with the effects, because
// the target may have older or newer ones when it runs them.
type settings struct {
	level      uint64
	parameters call.Parameters
}

func settingsOf(level uint64, p *call.Parameters) settings {
	return settings{level, call.Parameters{
		Version: p.Version, Limits: p.Limits, StreamNode: p.StreamNode, HLLSparse: p.HLLSparse, ProtoMaxBulk: p.ProtoMaxBulk,
	}}
}

// ints returns the parameters of type int, in the order of the format.
func (s *settings) ints() []*int {
	p, l := &s.parameters, &s.parameters.Limits
	all := []*int{&l.Hash.Entries, &l.Hash.Value, &l.List.Fill, &l.List.Packed, &l.Intset, &l.ZSet.Entries, &l.ZSet.Value,
		&p.HLLSparse, &p.StreamNode.Bytes}
	if s.level >= call.LevelRedis8 {
		all = append(all, (*int)(&p.Version), &l.Set.Entries, &l.Set.Value)
		all = append(all, &l.Producers.Seconds, &l.Producers.Records)
	}
	return all
}

func (s *settings) addTo(p *Page) {
	p.numbers(s.level, uint64(s.parameters.ProtoMaxBulk), uint64(s.parameters.StreamNode.Entries))
	for _, n := range s.ints() {
		p.numbers(uint64(*n))
	}
}

func readSettings(r *wire.Reader) (s settings) {
	s.level = r.Uvarint()
	s.parameters.ProtoMaxBulk = int64(r.Uvarint())
	s.parameters.StreamNode.Entries = int64(r.Uvarint())
	for _, n := range s.ints() {
		*n = max(int(r.Uvarint()), math.MinInt32)
	}
	if v := s.parameters.Version; v.Known() {
		s.parameters.SetVersion(v)
	}
	return s
}
