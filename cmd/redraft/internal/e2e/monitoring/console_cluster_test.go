package monitoring

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// historySum returns the sum of a figure of INFO history, over all nodes and steps.
func historySum(p *harness.Node, figure string) (sum int) {
	for _, match := range regexp.MustCompile(","+figure+`=([-\d ]*)`).FindAllStringSubmatch(fmt.Sprint(p.Must("INFO", "history")), -1) {
		for word := range strings.FieldsSeq(match[1]) {
			n, _ := strconv.Atoi(word)
			sum += max(0, n)
		}
	}
	return sum
}

// TestHistory: each node must report what all nodes did while nobody was looking, and count each command once.
func TestHistory(t *testing.T) { harness.AlwaysSimulated(t, testHistory) }

func testHistory(t *harness.T) {
	nodes := t.MonitoredCluster()
	time.Sleep(6 * time.Second)
	before := historySum(nodes[0], "reads") // the harness's own reads
	for _, p := range nodes {
		p.MustAll("SET k v", "GET k", "GET k", "PING")
	}
	const announced = "https://localhost/a,b/"
	nodes[1].Must("CONFIG", "SET", "http-console-url", announced)
	nodes[1].ExpectError("must be a URL", "CONFIG", "SET", "http-console-url", "javascript:x")
	time.Sleep(harness.Size(11*time.Second, 59*time.Minute))
	check := func(p *harness.Node) {
		if reads, writes := historySum(p, "reads")-before, historySum(p, "writes"); reads != 6 || writes != 3 || historySum(p, "commits") < 3 {
			t.Errorf("%s has %d reads and %d writes:\n%s", p.Name, reads, writes, p.Must("INFO", "history"))
		}
	}
	for _, p := range nodes {
		check(p)
	}
	viewerOf(nodes[2], "").expect("", nil, 200, `class="line" d="M`, harness.Size("The 2 minutes up to", "The 59 minutes up to"),
		`href="http://`+nodes[0].MonitoredAt()+`/"`, `href="`+announced+`"`)
	nodes[0].Kill()
	time.Sleep(6 * time.Second)
	check(nodes[2])
	if strings.Contains(fmt.Sprint(nodes[2].Must("INFO", "everything")), "history_") {
		t.Error("INFO everything has the history")
	}
}

// TestConsoleOfSpreadCluster: the users of the manual must reach the keys of all groups without a refused command. The node is in cluster
// mode, and lacks the copy of a group.
func TestConsoleOfSpreadCluster(t *testing.T) { harness.Simulated(t, testConsoleOfSpreadCluster) }

func testConsoleOfSpreadCluster(t *harness.T) {
	c := t.StartUnspread(3, harness.AvoidElections()...)
	p := c.Add("--http-port", t.FreePort(), "--cluster-enabled", "yes", "--http-console-writes", "yes")
	harness.AwaitVoters(t, p, 4)
	c.Spread()
	c.Fill(600)
	manual := strings.NewReplacer("\\\n", "", "'", "").Replace(t.ReadRepository("docs/console.md"))
	users := regexp.MustCompile(`ACL SETUSER viewer .*`).FindAllString(manual, -1)
	p.MustAll(users[0])
	far := c.KeyAt(c.NodeWithHomeNotOn(p), "far")
	c.Nodes[0].MustAll("XADD "+far+" 1-1 f v", "XGROUP CREATE "+far+" mailers 0", "XREADGROUP GROUP mailers anna STREAMS "+far+" >")
	v := viewerOf(p, "viewer:PASSWORD@")
	harness.ExpectConsolePage(t, v.home, 200, "Healthy", "no copy", "<span>group 4</span>", "<dd>601</dd>")
	harness.ExpectConsolePage(t, v.home+"tree", 200, "Keys measured: 601,", "piped:*", ">600<")
	harness.ExpectConsolePage(t, v.home+"keys?key="+far, 200, "mailers", "anna")
	v.enter("DBSIZE", "(integer) 601")

	c.Nodes[0].MustAll("FT.CREATE shop ON JSON PREFIX 0 SCHEMA $.n AS n NUMERIC")
	for _, at := range c.Nodes {
		c.Nodes[0].Must("JSON.SET", c.KeyAt(at, "doc"), "$", `{"n":4711}`)
	}
	farDoc := c.KeyAt(c.NodeWithHomeNotOn(p), "doc")
	page := harness.ExpectConsolePage(t, v.home+"search?index=shop&query=@n>0", 200, "Matches 1 to 4 of 4.", ">"+farDoc+"<")
	if got := strings.Count(page, ">4711<"); got != 4 {
		t.Errorf("%d of the 4 results have their field:\n%s", got, page)
	}
	v.expect("search", nil, 200, ">shop<", ">4<")

	p.MustAll(users[1])
	v.expect("edit?key="+farDoc, v.confirmed("edit?key="+farDoc, "[1]"), 200, "saved")
	expectReply(c.Nodes[0], "JSON.GET "+farDoc, "[1]")
	for _, at := range c.Nodes {
		key := c.KeyAt(at, "hash")
		c.Nodes[0].Must("HSET", key, "f", "old")
		path := "edit?element=f&key=" + key
		v.expect(path, v.confirmed(path, "new"), 200, "saved")
		expectReply(c.Nodes[0], "HGET "+key+" f", "new")
	}
	for _, each := range c.Nodes {
		expectReply(each, "ACL LOG", "[]")
	}

	keys := fmt.Sprint(c.Nodes[0].Must("DBSIZE"))
	c.Nodes[0].Must("FLUSHALL")
	page = harness.ExpectConsolePage(t, v.home+"undo", 200, "Keys deleted: "+keys+".", "before-2.rdb", "(partly)")
	followUndoSteps(t, page)
	expectReply(c.Nodes[0], "DBSIZE", keys)
}
