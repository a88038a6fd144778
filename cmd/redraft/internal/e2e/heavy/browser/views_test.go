package browser

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestConsoleViews searches, edits a JSON document, and follows the event of a flush to the steps that undo it.
func TestConsoleViews(t *testing.T) { harness.Loopback(t, testConsoleViews) }

func testConsoleViews(t *harness.T) {
	b := startBrowser(t)
	nodes := t.MonitoredCluster(harness.AvoidElections("--http-console-writes", "yes", "--backup-dir", t.TempDir(),
		"--enable-debug-command", "yes")...)
	p := nodes[2]
	searchProducts(b, p)
	searchMarkup(b, p)
	editDocument(b, p)
	watchBuild(b, nodes[0])
	findUndo(b, p)
}

// query replaces the text in the query box, and submits it.
func (b *browser) query(text string) {
	b.t.Helper()
	b.expect("document.readyState + (document.querySelector('#query input[name=query]').value = '')", "complete")
	b.do(chromedp.SendKeys(chromedp.CSS("#query input[name=query]"), text+"\r"))
}

func searchProducts(b *browser, p *harness.Node) {
	p.MustAll("FT.CREATE products PREFIX 1 product: SCHEMA title TEXT brand TAG price NUMERIC SORTABLE "+
		"embedding VECTOR HNSW 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2", "HSET product:sample price free")
	for i := range 40 {
		var vector []byte
		for n := range 4 {
			vector = binary.LittleEndian.AppendUint32(vector, math.Float32bits(float32(i)/float32(n+7)))
		}
		title := []string{"Red running shoes", "Blue hat", "Red scarf", "Walking boots"}[i%4]
		p.Must("HSET", fmt.Sprint("product:", i), "title", title, "brand", []string{"acme", "zenith", "orbit"}[i%3], "price", fmt.Sprint(10+3*i),
			"embedding", string(vector))
	}
	harness.ExpectConsolePage(b.t, "http://"+p.MonitoredAt()+"/search?index=products", 200, "of 40.")
	b.do(chromedp.Navigate("http://" + p.MonitoredAt()))
	b.click("nav a[href$=search]")
	b.click("#view a[href*=products]")
	b.see("#schema", "price NUMERIC price SORTABLE", "HNSW")
	b.click("a[rel=next]")
	b.see("#view", "Matches 26 to 40 of 40.")
	b.query("red @brand:{acme}")
	b.see("#view", "Matches 1 to 7 of 7.", "product:6 Red scarf acme 28 [0.857, 0.75, 0.667, …]")
	b.save("search.png", "light")
	b.query("*=>[KNN 3 @embedding [1, 0.9, 0.8, 0.7]]")
	b.see("#view tbody tr", "product:7 0.00")
	b.save("search-knn.png", "dark")
	b.query("@price:[")
	b.see("#view .banner", "Syntax error")
	b.save("search-error.png", "light")
}

// searchMarkup uses an index whose name, prefix, field names, documents and queries would all be elements if they were not escaped.
func searchMarkup(b *browser, p *harness.Node) {
	const name, shownName = markup + "\xff\r\n", markup + `\xff\r\n`
	p.Must("FT.CREATE", name, "PREFIX", "1", markup, "SCHEMA", markup, "TEXT", "<img src=x>", "NUMERIC")
	p.Must("HSET", markup+"1", markup, "findme "+markup)
	p.Must("HSET", markup+"2", "<img src=x>", markup)
	harness.ExpectConsolePage(b.t, "http://"+p.MonitoredAt()+"/keys", 200, markup+"2")
	b.click("nav a[href$=search]")
	b.seeAsText("#view", "Search indexes", shownName+" HASH "+markup+" 2 1 1")
	b.save("indexes.png", "light")
	b.click("#view a[href*=onerror]")
	b.seeAsText("#index", "Index "+shownName, "could not be indexed is "+markup+"2")
	b.seeAsText("#schema", markup+" TEXT "+markup)
	b.query("findme")
	b.expect("location.search", "findme")
	b.seeAsText("#view", "<img src=x>", markup+"1 findme "+markup)
	b.save("search-markup.png", "light")
	b.query(markup)
	b.seeAsText("#view .banner", "Syntax error")
	b.expect("document.querySelector('#query input[name=query]').value", markup)
}

func editDocument(b *browser, p *harness.Node) {
	quoted := strconv.Quote(markup)
	document := `{"id":9007199254740993,"customer":{"name":"Ann","vip":true,"phone":null},` + quoted + `:` + quoted +
		`,"items":[{"name":"tea","price":4.5},{"name":"pot","price":30.0}],"embedding":[` + strings.Repeat("0.25,", 99) + `0.75],"tags":[]}`
	p.Must("JSON.SET", "order:1", "$", document)
	p.MustAll("PEXPIREAT order:1 9000000000000")
	b.openKey(p, "order:1")
	b.seeAsText(".json", `"id": 9007199254740993,`, quoted+": "+quoted, `"price": 30.0`, `"embedding": [ "tags": []`)
	b.expect("new Set([...document.querySelectorAll('.json span')].map(s => getComputedStyle(s).color)).size", "3")
	b.save("json.png", "light")
	b.click(".json details:not([open]) summary")
	b.click(".json .members summary")
	b.see(".json", `"customer": { `+quoted, "0.25, 0.75 ]")

	b.click("a[href^=edit]")
	b.seeAsText("#change", "Edit the JSON document order:1")
	b.expect("(t => t.value = t.value.replace('Ann\"', 'Bea'))(document.querySelector('textarea'))", `"name": "Bea,`)
	b.click("#change button")
	b.see(".banner", "not valid JSON. Line 4")
	b.save("json-error.png", "light")
	b.expect("(t => t.value = t.value.replace('Bea', 'Bea\"'))(document.querySelector('textarea'))", `"name": "Bea",`)
	b.click("#change button")
	b.seeAsText("#change", "New value", `"name": "Ann"`, `"name": "Bea"`)
	b.expect("[...document.querySelectorAll('mark')].map(m => m.innerText.trim())", `"name": "Ann",,"name": "Bea",`)
	b.save("json-review.png", "dark")
	b.click("button[name=confirm]")
	b.see(".banner", "saved")
	expectReply(p, "JSON.GET order:1", strings.Replace(document, "Ann", "Bea", 1))
	expectReply(p, "PEXPIRETIME order:1", "9000000000000")
}

// watchBuild opens an index whose build is held up. The page must show the results once the build has ended.
func watchBuild(b *browser, leader *harness.Node) {
	leader.Must("EVAL", "for i = 1, 3000 do redis.call('HSET', 'page:' .. i, 'text', i) end", "0")
	leader.MustAll("DEBUG PAUSE-CRON 1", "FT.CREATE pages PREFIX 1 page: SCHEMA text TEXT")
	b.do(chromedp.Navigate("http://" + leader.MonitoredAt() + "/search?index=pages"))
	b.expect("document.querySelector('#index progress').value < 1", "true")
	b.save("search-building.png", "light")
	leader.MustAll("DEBUG PAUSE-CRON 0")
	b.see("main", "100 %", "Matches 1 to 25 of 3,000.")
}

func findUndo(b *browser, p *harness.Node) {
	p.MustAll("SELECT 3", "SET k v", "FLUSHDB", "FLUSHALL")
	b.do(chromedp.Navigate("http://" + p.MonitoredAt()))
	b.see("#backups", "scheduled", "The newest file in backup-dir")
	b.see("#view", "FLUSHALL (keys: 3044)")
	b.save("backups.png", "dark")
	b.click("nav a[href$=timeline]")
	b.see("#scope", "only the events")
	b.save("timeline.png", "light")
	harness.ExpectConsolePage(b.t, "http://"+p.MonitoredAt()+"/undo", 200, "How to undo the FLUSHALL")
	b.click("a.undo")
	b.see("#steps", "How to undo the FLUSHALL", "3,044", "redraft export --dir ", "redraft import --keep-existing -h 127.0.0.1 -p "+p.Port())
	b.save("undo.png", "light")
	b.click("#view tbody tr:last-child a")
	b.see("#steps", "FLUSHDB of database 3", "--db 3")
}
