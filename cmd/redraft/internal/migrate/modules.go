package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/rdbkeys"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// checkModules checks that redraft has the types of all keys. Redis 8 loads modules whether or not anybody uses them, so the list of modules
// only decides whether the keys must be scanned.
func (c *checker) checkModules(ctx context.Context) error {
	reply, err := c.old.do(ctx, "MODULE", "LIST")
	if err != nil && !isReply(err) {
		return err
	}
	var modules []string
	for _, module := range elements(reply) {
		if name := fmt.Sprint(client.Field(module, "name")); name != "lua" { // Valkey's scripting engine
			modules = append(modules, name)
		}
	}
	if err == nil && len(modules) == 0 && !c.release.isNewerThanKnown() {
		c.pass("the old server has no modules")
		return nil
	}
	unsupported, err := c.countUnsupportedKeys(ctx)
	if isReply(err) {
		c.warn("the types of the keys cannot be checked (%v); the migration stops at a type that redraft lacks", err)
		return nil
	} else if err != nil {
		return fmt.Errorf("checking the types of the old server's keys: %w", err)
	}
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(unsupported)) {
		counts = append(counts, plural(unsupported[name], "key")+" of type "+name)
	}
	switch list := strings.Join(counts, ", "); {
	case list == "":
		c.pass("redraft has the types of all keys")
	case c.Sides.SkipUnsupported:
		c.warn("--skip-unsupported leaves out %s. The cut-over deletes them from the old server too", list)
	default:
		c.fail("redraft cannot store %s; delete them, or pass --skip-unsupported", list)
	}
	c.warnAboutModules(ctx, modules)
	return nil
}

// warnAboutModules names the modules and the module data that will be missing on one side.
func (c *checker) warnAboutModules(ctx context.Context, modules []string) {
	missing := slices.DeleteFunc(modules, isBuiltIn)
	if len(missing) > 0 {
		slices.Sort(missing)
		c.warn("redraft lacks these modules, so check that no application uses their commands: %s", strings.Join(missing, ", "))
	}
	indexes, _ := c.old.do(ctx, "FT._LIST") // fails without the search module
	if names := texts(indexes); len(names) > 0 {
		c.warn("the old server loses its search indexes at the cut-over; to go back, create them there again: %s", strings.Join(names, ", "))
	}
}

// isBuiltIn reports whether redraft has the commands of a module.
func isBuiltIn(module string) bool {
	const valkeyJSON = "json"
	return module == valkeyJSON || rdbkeys.HasModule(module)
}

// countUnsupportedKeys scans the old server, and counts the keys of each type that redraft does not have.
func (c *checker) countUnsupportedKeys(ctx context.Context) (map[string]int, error) {
	total, lastDB := c.oldInfo.keys()
	progress := meter.New(total, "keys")
	defer progress.Report(func(r meter.Reading) { c.item("", "checking the types of the keys: %v", r) })()
	scanner := newConn(&c.Sides, c.Sides.Source)
	defer scanner.close()
	counts := map[string]int{}
	for db := range lastDB + 1 {
		if c.oldInfo["db"+strconv.Itoa(db)] == "" {
			continue
		}
		for cursor := ""; cursor != "0"; {
			var types []string
			err := scanner.use(ctx, func(open *client.Conn) (err error) {
				cursor, types, err = scanTypes(open, db, cursor)
				return err
			})
			if err != nil {
				return nil, err
			}
			progress.Add(int64(len(types)))
			for _, name := range slices.DeleteFunc(types, isSupportedType) {
				counts[name]++
			}
		}
	}
	return counts, nil
}

// scanTypes returns the types of one page of keys, and the next cursor. An empty cursor begins the scan of a database.
func scanTypes(open *client.Conn, db int, cursor string) (next string, types []string, err error) {
	if cursor == "" {
		if _, err := open.Do("SELECT", strconv.Itoa(db)); err != nil {
			return "", nil, err
		}
		cursor = "0"
	}
	reply, err := open.Do("SCAN", cursor, "COUNT", "1000")
	if err != nil {
		return "", nil, err
	}
	page := elements(reply)
	if len(page) != 2 {
		return "", nil, client.ErrProtocol
	}
	keys := texts(page[1])
	for _, key := range keys {
		if err := open.Send("TYPE", key); err != nil {
			return "", nil, err
		}
	}
	for range keys {
		name, err := open.Receive()
		if err != nil {
			return "", nil, err
		}
		types = append(types, fmt.Sprint(name))
	}
	return fmt.Sprint(page[0]), types, nil
}

func isSupportedType(name string) bool {
	return slices.Contains([]string{"none", "string", "list", "set", "zset", "hash", "stream"}, name) || rdbkeys.HasModuleType(name)
}
