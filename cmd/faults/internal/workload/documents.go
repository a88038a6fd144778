package workload

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// This file contains the commands on documents. Each document belongs to one of a few classes, and each of its fields encodes that class. A
// search for a class in one field therefore shows what the index of that field holds. Clients generate and record the commands in the short
// form that package history defines, and spellOut expands them before they are sent.

// classes is the number of document classes. They are numbered from 1.
const classes = 3

// The indexes. The first two exist throughout a run. The second index of the hashes comes and goes; see rebuildIndex.
const (
	hashIndex   = history.HashDocuments + "-1"
	jsonIndex   = history.JSONDocuments + "-1"
	secondIndex = history.HashDocuments + "-2"
)

// maxResults is larger than the number of documents in a run.
const maxResults = "10000"

// createIndex returns the command that creates one of the indexes.
func createIndex(name string) []string {
	const (
		vector = "vector VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
		fields = "version NUMERIC tag TAG text TEXT " + vector
		paths  = "$.version AS version NUMERIC $.tag AS tag TAG $.text AS text TEXT $.vector AS " + vector
	)
	definitions := map[string]string{
		hashIndex:   "ON HASH PREFIX 1 " + history.HashDocuments + ": SCHEMA " + fields,
		jsonIndex:   "ON JSON PREFIX 1 " + history.JSONDocuments + ": SCHEMA " + paths,
		secondIndex: "ON HASH PREFIX 2 " + history.HashDocuments + ": " + fillerPrefix + " SCHEMA " + fields,
	}
	return append([]string{"FT.CREATE", name}, strings.Fields(definitions[name])...)
}

// searchesOf returns all searches of an index: for each class in each field, and for the nearest vectors of any class.
func searchesOf(index string) [][]string {
	all := [][]string{{"FT.SEARCH", index, "vector", history.AnyClass}}
	for _, field := range []string{"version", "tag", "text", "vector"} {
		for class := 1; class <= classes; class++ {
			all = append(all, []string{"FT.SEARCH", index, field, strconv.Itoa(class)})
		}
	}
	return all
}

// drawSearch returns a random search.
func (c *worker) drawSearch() []string {
	indexes := []string{hashIndex, jsonIndex, secondIndex}
	all := searchesOf(indexes[c.rnd.IntN(len(indexes))])
	return all[c.rnd.IntN(len(all))]
}

// drawDocument returns a random command on a document, or a search.
func (c *worker) drawDocument() []string {
	verb := "HSET"
	kind := history.HashDocuments
	if c.rnd.IntN(2) == 0 {
		verb = "JSON.SET"
		kind = history.JSONDocuments
	}
	key := c.key(kind, c.rnd.IntN(4))
	chance := c.rnd.IntN(100)
	switch {
	case chance < 50 || c.load.uncertain.tooMany(key):
		return c.drawSearch()
	case chance < 60:
		return []string{"DEL", key}
	case chance < 65 && !c.load.NoExpiry:
		return []string{"PEXPIRE", key, c.ttl()}
	}
	return []string{verb, key, fmt.Sprintf("%d%03d%07d", 1+c.rnd.IntN(classes), c.id, c.seq)}
}

// spellOut returns the command that a short form stands for. It returns other commands as they are.
func spellOut(words []string) []string {
	switch verb, name := words[0], words[1]; {
	case verb == "FT.SEARCH":
		return append(append([]string{verb, name}, queryFor(words[2], words[3])...),
			"RETURN", "1", "version", "LIMIT", "0", maxResults, "DIALECT", "2")
	case verb == "JSON.SET":
		d := documentOf(words[2])
		return []string{verb, name, "$",
			fmt.Sprintf(`{"version":%s,"tag":%q,"text":%q,"vector":[%g,%g]}`, words[2], d.tag, d.text, d.vector.x, d.vector.y)}
	case verb == "HSET" && strings.HasPrefix(name, history.HashDocuments+":"):
		d := documentOf(words[2])
		return []string{verb, name, "version", words[2], "tag", d.tag, "text", d.text, "vector", d.vector.blob()}
	}
	return words
}

// queryFor returns the query that searches one field for the documents of a class, followed by the query's parameters.
func queryFor(field, class string) []string {
	switch {
	case field == "version":
		return []string{"@version:[" + class + "0000000000 " + class + "9999999999]"}
	case field == "tag":
		return []string{"@tag:{class" + class + "}"}
	case field == "text":
		return []string{"@text:class" + class}
	case class == history.AnyClass:
		return []string{"*=>[KNN " + maxResults + " @vector $point]", "PARAMS", "2", "point", point{}.blob()}
	}
	return []string{"@vector:[VECTOR_RANGE 2 $point]", "PARAMS", "2", "point", centreOf(class).blob()}
}

// document holds the fields that are derived from a version.
type document struct {
	tag, text string
	vector    point // at a distance of less than 1 from the centre of its class
}

func documentOf(version string) document {
	class := version[:1]
	lastDigits, _ := strconv.Atoi(version[len(version)-2:])
	vector := centreOf(class)
	vector.y += float32(lastDigits) / 100
	return document{tag: "class" + class, text: "version" + version + " of class" + class, vector: vector}
}

// point is a vector with two dimensions.
type point struct{ x, y float32 }

func centreOf(class string) point { return point{x: 10 * float32(class[0]-'0')} }

// blob returns the vector in the encoding that hashes and queries use.
func (p point) blob() string {
	b := binary.LittleEndian.AppendUint32(nil, math.Float32bits(p.x))
	return string(binary.LittleEndian.AppendUint32(b, math.Float32bits(p.y)))
}
