package foreign

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// fileWith returns a file without a checksum that has the data of RediSearch. Each word is an item: an integer, a double or a string.
func fileWith(version int, items string) []byte {
	payload := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: "ft_index0", Version: version}, func(w *snapshot.ModuleWriter) {
			for word := range strings.FieldsSeq("1 " + items) {
				if n, err := strconv.ParseInt(word, 0, 64); err == nil {
					w.Signed(n)
				} else if f, err := strconv.ParseFloat(word, 64); err == nil {
					w.Double(f)
				} else {
					w.String([]byte(strings.Trim(word, "'") + "\x00"))
				}
			}
		})
	})
	return slices.Concat([]byte("REDIS0010\xf7"), payload[1:len(payload)-10], []byte{0xff, 8: 0})
}

// readFile returns the indexes before the first entry of a file, and describes the data that was skipped.
func readFile(file []byte) (indexes []Index, skipped string, err error) {
	rd := snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{String: 1 << 20})
	rd.SkipUnsupported(func(e *snapshot.UnsupportedError) { skipped += e.What })
	rd.ReadModuleData(Accepts, func(r *snapshot.ModuleReader) (_ []string, err error) {
		indexes, err = Read(r)
		return nil, err
	})
	_, err = rd.Next()
	return indexes, skipped, err
}

// oneField returns the items of an index with default options.
func oneField(version int, field string) string {
	items := "1 idx 0x53 1 " + field + " HASH 1 '' 0 0 0 0 1.0 0 0 0"
	if version >= versionIndexAll {
		items += " 0"
	}
	return items
}

type example struct {
	version     int
	items, want string
}

func supported() []example {
	const graph = "TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE M 8 EF_CONSTRUCTION 50 EF_RUNTIME 20"
	examples := []example{
		{17, "f 1 3 0 0 2.5", "TEXT WEIGHT 2.5 NOSTEM SORTABLE"},
		{18, "f 0 2 5 0", "NUMERIC SORTABLE NOINDEX"},
		{18, "f 0 4 0 -1", "GEO"},
		{25, "f 0 1 8 -1 0 1.0", "TEXT PHONETIC dm:en"},
		{22, "f 0 32 0 -1", "GEOSHAPE FLAT"},
		{25, "f 0 32 0 -1 1", "GEOSHAPE SPHERICAL"},
		{24, "f 0 8 0x340 -1 3 ;", "TAG SEPARATOR ; CASESENSITIVE WITHSUFFIXTRIE INDEXEMPTY INDEXMISSING"},
		{19, "f 0 16 0 -1 0 1 4 1 100 1024", "VECTOR FLAT 6 TYPE FLOAT64 DIM 4 DISTANCE_METRIC IP"},
		{25, "f 0 16 0 -1 8 0 2 4 0 0", "VECTOR FLAT 6 TYPE BFLOAT16 DIM 4 DISTANCE_METRIC L2"},
		{20, "f 0 16 0 -1 16 1 0 4 2 100 8 50 20", "VECTOR HNSW 12 " + graph},
		{21, "f 0 16 0 -1 16 1 0 4 2 0 100 8 50 20", "VECTOR HNSW 12 " + graph},
		{22, "f 0 16 0 -1 16 2 1 0 0 4 2 0 100 8 50 20", "VECTOR HNSW 12 " + graph},
		{26, "f 0 16 0 -1 16 2 1 0 0 4 2 0 8 50 20 0.0", "VECTOR HNSW 12 " + graph},
		{25, "f 0 16 0 -1 16 2 3 1024 0 4 1 0 4 40 90 2 0 0.0",
			"VECTOR SVS-VAMANA 12 TYPE FLOAT32 DIM 4 DISTANCE_METRIC IP GRAPH_MAX_DEGREE 40 CONSTRUCTION_WINDOW_SIZE 90 COMPRESSION LVQ8"},
		{27, "f 0 16 0 -1 16 2 1 0 0 4 2 0 8 50 20 0.5 1", "VECTOR HNSW 14 EPSILON 0.5 " + graph},
	}
	for i, e := range examples {
		examples[i] = example{e.version, oneField(e.version, e.items), "SCHEMA f " + e.want}
	}
	return append(examples, example{24, "1 idx 0x1188 1 f 1 $.f 8 0 -1 2 '' JSON 2 a: b: 1 @f>1 1 $.l 1 $.s 0 0.5 9 1 1 und 0 0 0",
		"ON JSON PREFIX 2 a: b: FILTER @f>1 LANGUAGE_FIELD $.l SCORE_FIELD $.s SCORE 0.5 LANGUAGE german STOPWORDS 1 und " +
			"MAXTEXTFIELDS NOOFFSETS NOFIELDS NOFREQS SCHEMA $.f AS f TAG"})
}

func TestRead(t *testing.T) {
	for _, e := range supported() {
		got, skipped, err := readFile(fileWith(e.version, e.items))
		if len(got) != 1 || got[0].Problem != nil || err != nil {
			t.Errorf("%v: got %v, %q, %v", e, got, skipped, err)
		} else if want := New("idx", strings.Fields(e.want), nil); !slices.Equal(got[0].Args, want.Args) {
			t.Errorf("%v: got %q", e, got[0].Args)
		}
	}
}

// TestProblems: an index that cannot be built says why, and the next one is read.
func TestProblems(t *testing.T) {
	const next = " next 0x53 1 f 0 2 0 -1 HASH 0 0 0 0 0 1.0 0 0 0 2 b a"
	for want, items := range map[string]string{
		"field type": oneField(25, "f 0 64 0 -1"),
		"language":   "1 idx 0x53 1 f 0 2 0 -1 HASH 0 0 0 0 0 1.0 99 0 0 0",
	} {
		got, skipped, err := readFile(fileWith(25, "2"+items[1:]+next))
		if len(got) != 2 || !strings.Contains(got[0].String(), want) || joined(got[1].Commands()[1]) != "FT.ALIASADD a next" {
			t.Errorf("%s: got %v, %q, %v", want, got, skipped, err)
		}
	}
}

func TestReadSynonymsAndTimeout(t *testing.T) {
	got, _, err := readFile(fileWith(25, "1 idx 0x353 1 f 0 2 0 -1 HASH 0 0 0 0 0 1.0 0 0 2 kid 2 a b boy 1 a 5000 0"))
	if err != nil || len(got) != 1 {
		t.Fatalf("got %v, %v", got, err)
	}
	var commands []string
	for _, args := range got[0].Commands() {
		commands = append(commands, joined(args))
	}
	want := []string{"FT.CREATE idx ON HASH PREFIX 1  LANGUAGE english SCORE 1 TEMPORARY 5 SCHEMA f AS f NUMERIC",
		"FT.SYNUPDATE idx a SKIPINITIALSCAN boy kid", "FT.SYNUPDATE idx b SKIPINITIALSCAN kid"}
	if !slices.Equal(commands, want) || Basic(got[0]).Problem == nil {
		t.Errorf("got %q, and at an earlier level %v", commands, Basic(got[0]))
	}
}

// TestUnknownLayouts: the rest of a file can be read after data that is not understood.
func TestUnknownLayouts(t *testing.T) {
	for _, e := range []example{
		{versionNewest + 1, "1 idx 2.0", "newest known version"},
		{24, "1 idx", "layout"},
		{24, "0x7fffffffffffffff idx 0.5 more", "layout"},
		{24, oneField(24, "f 0 2 0 -1") + " more", "layout"},
	} {
		file := fileWith(e.version, e.items)
		if got, skipped, err := readFile(file); got != nil || !strings.Contains(skipped, e.want) || err != nil {
			t.Errorf("%v: got %v, %q, %v", e, got, skipped, err)
		}
		if _, skipped, err := readFile(file[:len(file)-11]); err == nil || skipped != "" {
			t.Errorf("%v, cut off: got %q, %v", e, skipped, err)
		}
	}
}

func joined(args [][]byte) string { return string(bytes.Join(args, []byte(" "))) }

func TestPlain(t *testing.T) {
	for line, want := range map[string]string{
		"_FT._CREATEIFNX i SCHEMA f TAG":     "FT.CREATE i SCHEMA f TAG",
		"ft._alterifnx i SCHEMA ADD g TAG":   "FT.ALTER i SCHEMA ADD g TAG",
		"_FT._ALIASADDIFNX a i":              "FT.ALIASADD a i",
		"_FT.ALIASUPDATE a i":                "FT.ALIASUPDATE a i",
		"FT._ALIASDELIFX a":                  "FT.ALIASDEL a",
		"_FT._DROPINDEXIFX i _FORCEKEEPDOCS": "FT.DROPINDEX i",
		"FT._DROPINDEXIFX i DD":              "FT.DROPINDEX i DD",
		"FT._DROPINDEXIFX DD":                "FT.DROPINDEX DD",
		"FT._DROPIFX i":                      "FT.DROPINDEX i DD",
		"FT._DROPIFX i KEEPDOCS":             "FT.DROPINDEX i",
		"FT._DROPIFX i _FORCEKEEPDOCS":       "FT.DROPINDEX i",
		"FT.DROP":                            "",
		"_ft.dictadd d a":                    "ft.dictadd d a", "FT.SUGADD k a 1": "",
		"_ k": "",
	} {
		if got := joined(Plain(bytes.Fields([]byte(line)))); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// FuzzForeignIndexes: FT.CREATE accepts every index without a problem, and does not change it.
func FuzzForeignIndexes(f *testing.F) {
	for _, e := range supported() {
		f.Add(fileWith(e.version, e.items))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		testsize.WithinSecond(t)
		indexes, _, _ := readFile(file)
		for _, x := range indexes {
			if again := New(x.Name, x.Args, nil); !slices.Equal(again.Args, x.Args) {
				t.Fatalf("%q becomes %v, %q", x.Args, again, again.Args)
			}
		}
	})
}
