package document

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
)

// repeated returns the text of a container with n children. A # in child stands for its number.
func repeated(bracket byte, child string, n int) string {
	children := make([]string, n)
	for i := range children {
		children[i] = strings.ReplaceAll(child, "#", strconv.Itoa(i))
	}
	return string(bracket) + strings.Join(children, ",") + string(closing(bracket))
}

const record = `{"id":#,"name":"user #","active":true,"score":#.5,"tags":["a","b"]}`

func heap() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

// TestMemory: a document takes at most twice its text on the heap, even after changes, and Bytes is close to the real size.
func TestMemory(t *testing.T) {
	ed := Editor{new(module.Tally)}
	thinned := func(n Node) Node {
		for s := range n.Children() {
			if s.Index%2 == 0 {
				n = ed.Remove(n, Step{Name: s.Name, Index: s.Index / 2})
			}
		}
		return n
	}
	for name, text := range map[string]string{
		"few records": repeated('[', record, 4), "records": repeated('[', record, 2000),
		"smallest tree": repeated('{', `"field#":#`, 90), "counters": repeated('{', `"key#":1`, 10_000),
		"digits": repeated('[', "0", 20_000), "vectors": repeated('[', repeated('[', "0.0#7", 200), 20),
		"long strings": repeated('[', `"`+strings.Repeat("x", maxPacked)+`"`, 50),
	} {
		for how, root := range map[string]Node{"parsed": mustParse(t, text), "thinned": thinned(mustParse(t, text))} {
			size := len(textOf(root))
			docs := make([]*Document, 1+50_000/size)
			runtime.GC() // pools take two cycles
			before := heap().HeapAlloc
			for i := range docs {
				docs[i] = New(mustParse(t, text))
				if how == "thinned" {
					docs[i].SetRoot(thinned(docs[i].Root()))
				}
			}
			used := float64(int64(heap().HeapAlloc-before)) / float64(len(docs)*size)
			counted := float64(docs[0].Bytes()) / float64(size)
			t.Logf("%s, %s: %.2f times the text, counted %.2f", name, how, used, counted)
			if max(used, counted) > 2 || used > 1.3*counted {
				t.Errorf("%s, %s: too much memory", name, how)
			}
			runtime.KeepAlive(root)
		}
	}
}

// TestCostOfChange: a change among 100,000 children copies a few pages, even though a view sees the document.
func TestCostOfChange(t *testing.T) {
	d := New(mustParse(t, `{"a":`+repeated('[', "#", 100_000)+`,"o":`+repeated('{', `"k#":#`, 100_000)+`}`))
	a, o := Step{Name: []byte("a")}, Step{Name: []byte("o")}
	for _, at := range []Location{{a, {Index: 50_000}}, {o, {Name: []byte("k50000")}}, {o, {Name: []byte("new")}}} {
		for _, v := range []Node{NewInt(12345), NewInt(1)} {
			var work module.Tally
			before := heap().TotalAlloc
			d = d.Fork(nil).(*Document)
			if !d.Overwrite(new(value.Memory), at, v, &work) {
				d.SetRoot(Editor{&work}.Set(d.Root(), at, v))
			}
			if bytes := heap().TotalAlloc - before; bytes > 16<<10 || work > 500 {
				t.Errorf("%v: %d bytes and %d units", at, bytes, work)
			}
		}
	}
}

func BenchmarkSet(b *testing.B) {
	for _, records := range []int{14, 14_000} {
		d, ed := New(mustParse(b, repeated('[', record, records))), Editor{new(module.Tally)}
		at, v := Location{{Index: records / 2}, {Name: []byte("active")}}, NewBool(false)
		b.Run(fmt.Sprint(records, " records/Overwrite"), func(b *testing.B) {
			for b.Loop() {
				d.Overwrite(new(value.Memory), at, v, ed.Meter)
			}
		})
		b.Run(fmt.Sprint(records, " records/Editor"), func(b *testing.B) {
			for b.Loop() {
				d.SetRoot(ed.Set(d.Root(), at, v))
			}
		})
	}
}

func BenchmarkText(b *testing.B) {
	for name, text := range map[string]string{
		"records": repeated('[', record, 1000), "object": repeated('{', `"key#":#`, 10_000), "subnormal": repeated('[', "1.#1e-310", 1000),
	} {
		n, buffer := mustParse(b, text), []byte(text)
		b.Run(name+"/Parse", func(b *testing.B) {
			for b.SetBytes(int64(len(text))); b.Loop(); {
				mustParse(b, text)
			}
		})
		b.Run(name+"/AppendJSON", func(b *testing.B) {
			for b.SetBytes(int64(len(text))); b.Loop(); {
				buffer = n.AppendJSON(buffer[:0])
			}
		})
	}
}
