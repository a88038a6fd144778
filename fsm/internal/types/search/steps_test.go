package search_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestStepsRunInOrder: each step of an aggregation gets exactly the rows that the steps before it leave.
func TestStepsRunInOrder(t *testing.T) {
	t.Parallel()
	valueOfN := regexp.MustCompile(`"n" "(-?\d+)"`)
	check := func(l *machinetest.Log, command, want string) {
		t.Helper()
		answer := flatReply(l, command)
		var got []string
		for _, match := range valueOfN.FindAllStringSubmatch(answer, -1) {
			got = append(got, match[1])
		}
		if strings.Join(got, " ") != want || strings.HasPrefix(answer, "-") {
			t.Errorf("%s: got %v in %.80s, want %s", command, got, answer, want)
		}
	}
	const aggregate = "FT.AGGREGATE i * LOAD 1 @n "
	l := newCountedLog(t, fsm.LevelDefaults)
	for steps, want := range map[string]string{
		"SORTBY 1 @n FILTER @n>5 LIMIT 0 3":                         "6 7 8",
		"SORTBY 1 @n FILTER @n>5 LIMIT 2 3":                         "8 9 10",
		"SORTBY 1 @n FILTER @n>0":                                   "1 2 3 4 5 6 7 8 9 10",
		"SORTBY 1 @n APPLY 0-@n AS n FILTER @n<0 FILTER @n<0-1":     "-2 -3 -4 -5 -6 -7 -8 -9 -10 -11",
		"SORTBY 1 @n APPLY 0-@n AS n FILTER @n<0-5 LIMIT 1 2":       "-7 -8",
		"SORTBY 1 @n MAX 8 FILTER @n>5 LIMIT 0 3":                   "6 7",
		"SORTBY 1 @n LIMIT 0 3 FILTER @n>1":                         "2",
		"SORTBY 1 @n MAX 4 LIMIT 2 5":                               "2 3",
		"SORTBY 1 @n LIMIT 2 6 LIMIT 1 2":                           "3 4",
		"SORTBY 1 @n SORTBY 2 @n DESC MAX 2":                        "11 10",
		"SORTBY 1 @n SORTBY 2 @n DESC":                              "11 10 9 8 7 6 5 4 3 2",
		"SORTBY 1 @n MAX 3 SORTBY 2 @n DESC":                        "2 1 0",
		"SORTBY 1 @n MAX 8 FILTER @n>2 LIMIT 0 2 SORTBY 2 @n DESC":  "4 3",
		"LIMIT 0 8 FILTER @n>5 LIMIT 0 3":                           "6 7",
		"LIMIT 0 2 SORTBY 2 @n DESC":                                "11 10",
		"GROUPBY 1 @n SORTBY 2 @n DESC FILTER @n<6 LIMIT 0 2":       "5 4",
		"SORTBY 1 @n FILTER @n>8 GROUPBY 0 REDUCE COUNT 0 AS n":     "3",
		"SORTBY 1 @n APPLY @n AS n FILTER @n>0 GROUPBY 1 @n":        "1 2 3 4 5 6 7 8 9 10 11",
		"SORTBY 1 @n APPLY @n%2 AS odd FILTER @odd>0 SORTBY 1 @odd": "1 3 5 7 9 11",

		"SORTBY 1 @n MAX 11 GROUPBY 1 @n SORTBY 2 @n DESC":                 "10 9 8 7 6 5 4 3 2 1 0",
		"LIMIT 0 20 GROUPBY 1 @n SORTBY 1 @n APPLY @n AS n FILTER @n>0":    "1 2 3 4 5 6 7 8 9 10 11",
		"SORTBY 2 @n DESC GROUPBY 1 @n LIMIT 0 2 SORTBY 1 @n":              "10 11",
		"SORTBY 2 @n DESC GROUPBY 1 @n GROUPBY 1 @n LIMIT 1 2 SORTBY 1 @n": "9 10",
		"GROUPBY 1 @n LIMIT 0 2 SORTBY 2 @n DESC":                          "11 10",
	} {
		check(l, aggregate+steps, want)
	}

	// The nearest documents are in order already.
	l.Says("OK", "FT.CREATE v SCHEMA n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2")
	for _, fields := range []string{"0 v a", "1 v b", "2 v c"} {
		l.Says(":1", "HSET "+fields)
	}
	const steps = " LOAD 1 @n LIMIT 0 2 SORTBY 2 @n DESC PARAMS 2 p a"
	check(l, "FT.HYBRID v SEARCH nothing VSIM @v $p"+steps, "1 0")
	got := l.Ask(append([]string{"FT.AGGREGATE", "v", "*=>[KNN 3 @v $p]", "DIALECT", "2"}, strings.Fields(steps)...)...)
	if strings.Contains(got, `"2"`) || !strings.Contains(got, `"0"`) {
		t.Errorf("with KNN: got %s", got)
	}

	// A limit on the results does not hide rows from later steps.
	l.Config("search-max-aggregate-results", "3")
	check(l, aggregate+"SORTBY 1 @n APPLY @n AS n FILTER @n>5", "6 7 8")
	check(l, aggregate+"SORTBY 1 @n GROUPBY 0 REDUCE COUNT 0 AS n", "12")

	check(newCountedLog(t, fsm.LevelProduction), aggregate+"SORTBY 1 @n FILTER @n>1 LIMIT 0 3", "2")
}

// newShopLog returns a log with three shops, of which Rome has no price.
func newShopLog(t *testing.T, level uint64) *machinetest.Log {
	l := machinetest.NewLogAt(t, level)
	l.Says("OK", "FT.CREATE i SCHEMA city TAG SORTABLE city AS exact TAG SORTABLE UNF price NUMERIC")
	for _, fields := range []string{"a city Berlin price 10", "b city Rome", "c city ÉVORA price 20"} {
		l.Says(":", "HSET "+fields)
	}
	return l
}

// TestGroupWithoutValues: such a group passes no comparison, sorts last, and does not spoil later reducers.
func TestGroupWithoutValues(t *testing.T) {
	t.Parallel()
	const count = " GROUPBY 0 REDUCE COUNT 0 AS n"
	l := newShopLog(t, fsm.LevelDefaults)
	check := func(reducer, steps, want string) {
		t.Helper()
		got := flatReply(l, "FT.AGGREGATE i * GROUPBY 1 @city REDUCE "+reducer+" AS s "+steps)
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s, %s: got %s, want %s", reducer, steps, got, want)
		}
	}
	for _, reducer := range []string{"SUM 1 @price", "AVG 1 @price", "MIN 1 @price", "MAX 1 @price", "QUANTILE 2 @price 0.5"} {
		check(reducer, "FILTER @s==7||@s>=1000||@s<=0-1", "*1 :0")
		check(reducer, "FILTER @s!=7"+count, `"3"`)
		check(reducer, "GROUPBY 0 REDUCE SUM 1 @s AS total", `"30"`)
		check(reducer, "GROUPBY 0 REDUCE MAX 1 @s AS most", `"20"`)
		check(reducer, "SORTBY 2 @s DESC MAX 1", `"20"`)
	}
	check("SUM 1 @price", "FILTER @s==0", `"rome" "s" "0"`)
	check("AVG 1 @price", "SORTBY 1 @s MAX 1", `"10"`)
	check("AVG 1 @price", "GROUPBY 0 REDUCE FIRST_VALUE 3 @city BY @s AS cheapest", `"berlin"`)
	check("AVG 1 @price", "GROUPBY 0 REDUCE AVG 1 @s AS mean", `"15"`)

	l = newShopLog(t, fsm.LevelProduction)
	check("SUM 1 @price", "FILTER @s==7", `"rome" "s" "nan"`)
	check("MIN 1 @price", "GROUPBY 0 REDUCE SUM 1 @s AS total", `"inf"`)
	check("AVG 1 @price", "SORTBY 1 @s MAX 1", `"nan"`)
}

// TestSortableStringsMatchInAnyCase: the index has them in lower case, so a filter finds them by that spelling and by the stored one.
func TestSortableStringsMatchInAnyCase(t *testing.T) {
	t.Parallel()
	l := newShopLog(t, fsm.LevelDefaults)
	for steps, want := range map[string]int{
		"FILTER @city=='Berlin'": 1, "FILTER 'berlin'==@city": 1, "FILTER @city!='Berlin'": 2, "FILTER @city=='ÉVORA'": 1,
		"FILTER @city<'Paris'": 1, "FILTER @city==@exact": 3, "FILTER startswith(@city,'Ber')": 1, "FILTER contains('BerlinRome',@city)": 2,
		"FILTER substr(to_str(@city),0,1)=='B'": 1, "FILTER upper(@city)=='BERLIN'": 1, "APPLY @city AS c FILTER @c=='Rome'": 1,
		"FILTER format('%s!',@city)=='Rome!'": 1, "GROUPBY 1 @city FILTER @city=='Berlin'": 1,
		"APPLY split(@city,'L') AS c GROUPBY 1 @c FILTER @c=='Ber'":  1,
		"APPLY case(@city=='Rome','berlin',@city) AS c GROUPBY 1 @c": 2,
		"FILTER @exact=='berlin'":                                    0, "LOAD 1 @city FILTER @city=='berlin'": 0,
	} {
		words := strings.Fields("FT.AGGREGATE i * " + steps)
		for _, got := range []string{l.Ask(words...), merged(words, l)} {
			if rows := strings.Count(got, "%"); rows != want || got[0] == '-' {
				t.Errorf("%s: got %s, want %d rows", steps, got, want)
			}
		}
	}
	if got := flatReply(newShopLog(t, fsm.LevelProduction), "FT.AGGREGATE i * FILTER @city=='Berlin'"); got != "*1 :0" {
		t.Errorf("the reply has changed below its level: %s", got)
	}
}

// TestIndexFilterWithNaN: an index keeps the rule with which it was created.
func TestIndexFilterWithNaN(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]string{fsm.LevelProduction: "*1 :2", fsm.LevelDefaults: "*1 :1"} {
		l := machinetest.NewLogAt(t, level)
		l.Says("OK", "FT.CREATE i FILTER @price>=100 SCHEMA city TAG")
		l.Says(":", "HSET a city Berlin price 200")
		l.Says(":", "HSET b city Rome price nan")
		l.Restart()
		l.Says(":", "HSET b city Paris")
		if got := flatReply(l, "FT.SEARCH i * LIMIT 0 0"); got != want {
			t.Errorf("level %d: got %s, want %s", level, got, want)
		}
	}
}
