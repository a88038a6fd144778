package monitoring

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// tableText returns the table rows of a page as lines, with "|" between their cells.
func tableText(page string) string {
	page = strings.NewReplacer("</td>", "|", "</th>", "|").Replace(page)
	return regexp.MustCompile(`</?(a|t[rdh]|thead|tbody|span)\b[^>]*>`).ReplaceAllString(page, "")
}

// expectRows requests a path until the page has all of want, in the format of tableText.
func (v viewer) expectRows(path string, want ...string) {
	v.t.Helper()
	if page := tableText(v.expect(path, nil, 200)); harness.ContainsEach(page, want...) != nil {
		v.t.Errorf("%.100s lacks some of %q:\n%.6000s", path, want, page[strings.Index(page, "</dl>")+1:])
	}
}

func searchPath(index, query string) string {
	return "search?" + url.Values{"index": {index}, "query": {query}}.Encode()
}

func TestConsoleSearch(t *testing.T) { harness.Simulated(t, testConsoleSearch) }

func testConsoleSearch(t *harness.T) {
	p := t.MonitoredNode("node").Start().Ready()
	v := viewerOf(p, "")
	v.expect("search", nil, 200, "There are no search indexes")
	const odd, one, two = "odd \xff\r\n&", "\x00\x00\x80\x3f", "\x00\x00\x00\x40"
	p.MustAll("FT.CREATE shop PREFIX 1 item: SCHEMA title TEXT SORTABLE cost AS price NUMERIC "+
		"v VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2",
		"FT.CREATE notes ON JSON PREFIX 1 note: SCHEMA $.user AS user TAG $.tags[*] AS tags TAG $.v AS v VECTOR FLAT 6 TYPE FLOAT16 DIM 2 "+
			"DISTANCE_METRIC L2", `JSON.SET note:1 $ {"user":"ann","tags":["a","b"],"v":[0.5,-1]}`, `JSON.SET note:2 $ {"v":null}`,
		"FT.CREATE swapped PREFIX 1 pair: SCHEMA a AS b TAG b AS a TAG", "HSET pair:1 a first b second",
		"HSET item:bad cost free", "ACL SETUSER alice on >pw ~note:* +@read +ft._list +ft.info", "ACL SETUSER bob on >pw ~* +@all -@search")
	p.Must("FT.CREATE", odd, "PREFIX", "1", strings.Repeat("p", 4096), "SCHEMA", "f", "TAG")
	p.Must("HSET", "item:hat", "title", "Red Hat "+strings.Repeat("ü", 500), "cost", "15", "v", one+two+one+one)
	p.Must("HSET", "item:huge", "title", "red", "other", strings.Repeat("x", 1<<20))
	for i := range 30 {
		p.Must("HSET", fmt.Sprint("item:", i), "title", "shoe", "v", two+two+two+two)
	}
	p.AwaitInfo("search_indexing", "0")

	v.expectRows("search", "shop|HASH|item:|3|32|1|", "notes|JSON|note:|3|2|0|", "100 %", `odd \xff\r\n&|HASH|ppp`)
	v.expectRows(searchPath("shop", "red"), "Key|title|price|v|", "item:hat|Red Hat üü", "ü… (1 KiB)|15|[1, 2, 1, …]|",
		"item:huge|not loaded|", "more than 1 MiB", "price|NUMERIC|cost|", "FLAT, data_type FLOAT32, dim 4", "WEIGHT 1, SORTABLE|",
		"could not be indexed is item:bad")
	v.expectRows(searchPath("notes", ""), `note:1|ann|["a","b"]|[0.5, -1]|`, "note:2|–|–|–|")
	v.expectRows(searchPath("swapped", ""), "Key|b|a|", "pair:1|first|second|")
	v.expect(searchPath("shop", "shoe"), nil, 200, "Matches 1 to 25 of 30.", `href="search?cursor=25&db=0&index=shop&query=shoe"`)
	v.expect(searchPath("shop", "shoe")+"&cursor=25", nil, 200, "Matches 26 to 30 of 30.")
	v.expect("search?escaped-index="+url.QueryEscape(`odd \xff\r\n&`), nil, 200, "No documents match.")
	v.expectRows(searchPath("shop", "*=>[KNN 2 @v [1, 2, 1, 2]]"), "Key|Distance|title|", "item:hat|1|Red", "item:0|2|shoe")
	v.expectRows(searchPath("notes", "@user:{ann}=>[KNN 1 @v [0.5 2] AS d]"), "note:1|9|ann")
	v.expectRows(searchPath("notes", "@user:{ann}=>[KNN 1 @v [0.5 2] AS nähe]"), "note:1|9|ann")
	v.expect(searchPath("notes", "*=>[KNN 1 @v [0.5 1e6]]"), nil, 200, "1e6, which is too large for FLOAT16")
	for query, problem := range map[string]string{"@price:[": "Syntax error", "@none:x": "Unknown field", "*=>[KNN 2 @v [1]]": "needs 4 numbers",
		"*=>[KNN 2 @title [1]]": "no vector field", "*=>[KNN 2 @v [1 2 3 x]]": "not a number"} {
		v.expect(searchPath("shop", query), nil, 200, `role="alert">`, problem, "Schema", `name="query" value="`+query)
	}
	v.expect(searchPath("none", ""), nil, 200, "Unknown index name")

	alice := viewerOf(p, "alice:pw@")
	alice.expectRows("search", "shop|–|–|–|–|–|–|no permission|", "notes|JSON|")
	alice.expectRows(searchPath("notes", "*"), "note:1|ann|")
	if page := alice.expect(searchPath("shop", "red"), nil, 200, "NOPERM"); strings.Contains(page, "item:") {
		t.Errorf("the page shows what the user must not see:\n%s", page)
	}
	viewerOf(p, "bob:pw@").expect("search", nil, 200, "NOPERM")
}

// TestConsoleIndexProgress: while an index is being built, its pages show the progress and reload, instead of waiting for a query.
func TestConsoleIndexProgress(t *testing.T) { harness.AlwaysSimulated(t, testConsoleIndexProgress) }

func testConsoleIndexProgress(t *harness.T) {
	p := t.MonitoredNode("node", "--enable-debug-command", "yes").Start().Ready()
	p.MustAll("HSET k f v", "DEBUG PAUSE-CRON 1")
	p.Must("EVAL", "for i = 1, 3000 do redis.call('HSET', i, 'f', i) end", "0")
	p.MustAll("FT.CREATE all SCHEMA f TEXT")
	v := viewerOf(p, "")
	v.expect(searchPath("all", ""), nil, 200, "<progress", "when it has been built")
	response, err := v.client.Get(v.home + "search")
	if err != nil || response.Header.Get("Refresh") == "" {
		t.Fatalf("the list of indexes does not reload: %v, %v", response, err)
	}
	_ = response.Body.Close()
	p.MustAll("DEBUG PAUSE-CRON 0")
	harness.ExpectConsolePage(t, v.home+searchPath("all", ""), 200, "100 %", "of 3,001.")
}

// draft returns the content of the text field on a page.
func draft(page string) string {
	return regexp.MustCompile(`(?s)<textarea[^>]*>\n(.*)</textarea>|$`).FindStringSubmatch(page)[1]
}

// TestConsoleEditsDocument: an edit must change only what the viewer has changed.
func TestConsoleEditsDocument(t *testing.T) { harness.Simulated(t, testConsoleEditsDocument) }

func testConsoleEditsDocument(t *harness.T) {
	p := t.MonitoredNode("node", "--http-console-writes", "yes").Start().Ready()
	v := viewerOf(p, "")
	numbers := []string{"9007199254740993", "18446744073709551615", "-9223372036854775808", "1.0", "-0.0", "5e-324", "1.7976931348623157e308"}
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		numbers = append(numbers, strconv.FormatFloat(math.Ldexp(random.Float64(), random.IntN(200)-100), 'g', -1, 64))
	}
	const path, expiry = "edit?key=k", "9000000000000"
	p.Must("JSON.SET", "k", "$", `{"z":"old","a":[`+strings.Join(numbers, ",")+`],"m":"\r\n\u0000\u202e\udb40\udc01\ufffd\\ <ü>"}`)
	p.MustAll("PEXPIREAT k " + expiry)
	before := fmt.Sprint(p.Must("JSON.GET", "k"))
	v.expect("keys?key=k", nil, 200, `<span class="accent">"z"</span>`, `<details><summary>`, `data-size="207 elements"`, "edit?db=0&key=k")

	text := draft(v.expect(path, nil, 200, "JSON document", "{\n  \"z\": \"old\",\n  \"a\": [\n    9007199254740993,"))
	form := v.confirmed(path, strings.NewReplacer("old", "new", "\n", "\r\n").Replace(text))
	v.expect(path, url.Values{"version": form["version"], "text": form["text"]}, 200, "{\n<mark>  \"z\": \"new\",\n</mark>  \"a\": [",
		"(unchanged lines: 206)")
	v.expect(path, form, 200, "saved")
	if got, want := fmt.Sprint(p.Must("JSON.GET", "k")), strings.Replace(before, "old", "new", 1); got != want {
		t.Errorf("the document has become\n%s, want\n%s", got, want)
	}
	expectReply(p, "PEXPIRETIME k", expiry)
	v.expect(path, form, 409, "Someone else", `"z": "new"`)
	v.expect(path, v.confirmed(path, "{\n\"a\": 1,\n}"), 409, "not valid JSON. Line 3:", "\"a\": 1,\n}</textarea>")
	v.expect(path, v.confirmed(path, strings.Repeat("[", 200)+strings.Repeat("]", 200)), 409, "(error)")
	v.expect(path, v.confirmed(path, "{\"z\": 1,\n\"z\": 2}"), 409, "Line 2: the object already has")
	expectReply(p, "JSON.GET k z", `"new"`)

	deep := strings.Repeat("[", 100) + strings.Repeat("1,", 50_000) + "1" + strings.Repeat("]", 100)
	p.Must("JSON.SET", "k", "$", deep)
	if page := v.expect("keys?key=k", nil, 200, "[[[1,1,"); len(page) > 20_000 || draft(v.expect(path, nil, 200)) != deep {
		t.Errorf("the page of a deep document has %d bytes, or the editor has indented it", len(page))
	}
	for _, size := range []int{300 << 10, 2 << 20} {
		p.Must("JSON.SET", "k", "$", `"`+strings.Repeat("x", size)+`"`)
		v.expect(path, nil, 409, "256 KiB")
		v.expect("delete?key=k", v.confirmed("delete?key=k", ""), 200, "deleted")
	}

	p.MustAll("JSON.SET k $ 1", "ACL SETUSER alice on >pw ~* +@all -json.get")
	alice := viewerOf(p, "alice:pw@")
	alice.expect(path, nil, 403, "NOPERM")
	alice.expect("delete?key=k", alice.confirmed("delete?key=k", ""), 200, "deleted")
}
