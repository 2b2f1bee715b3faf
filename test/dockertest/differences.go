package dockertest

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Differences is the guide's table of the differences between a container here and in Docker.
type Differences struct {
	mu   sync.Mutex
	rows []*difference
}

// difference is a row of the table. A value that the table gives in words is empty, and matches any.
type difference struct {
	fact             string // in which … stands for any text
	docker, starling string
	seen             bool // it has explained a difference
	reported         bool // a witness has reported its fact
}

// ListedDifferences reads the table, for a test in a folder of test.
func ListedDifferences(t testing.TB) *Differences {
	guide, err := os.ReadFile("../../docs/guide/docker.md")
	check(t, err)
	_, section, _ := strings.Cut(string(guide), "\n## What differs from Docker\n")

	const cell = " (?:`([^`|]*)`|[^|]*) \\|"
	listed := &Differences{}
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|"+cell+cell).FindAllStringSubmatch(section, -1) {
		listed.rows = append(listed.rows, &difference{fact: m[1], docker: m[2], starling: m[3]})
	}
	return listed
}

// Compare returns the differences between two reports of the witness that no row explains.
func (d *Differences) Compare(inDocker, inStarling string) (unexpected []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	facts := map[string][2]string{}
	for side, report := range []string{inDocker, inStarling} {
		for line := range strings.Lines(report) {
			fact, value, _ := strings.Cut(line, "\t")
			values := facts[fact]
			values[side] = value // with its line break, so that an empty value differs from a missing one
			facts[fact] = values
		}
	}

	for _, fact := range slices.Sorted(maps.Keys(facts)) {
		for _, row := range d.rows {
			row.reported = row.reported || row.isAbout(fact)
		}
		values := facts[fact]
		if values[0] == values[1] {
			continue
		}

		at := slices.IndexFunc(d.rows, func(row *difference) bool { return row.explains(fact, values[0], values[1]) })
		if at < 0 {
			unexpected = append(unexpected, fmt.Sprintf("%s: %q in Docker, but %q here", fact, values[0], values[1]))
		} else {
			d.rows[at].seen = true
		}
	}
	return unexpected
}

// Unseen returns the facts of the rows that have explained no difference.
func (d *Differences) Unseen() []string {
	return d.facts(func(row *difference) bool { return !row.seen })
}

// Refuted returns those of them that a witness has reported.
func (d *Differences) Refuted() []string {
	return d.facts(func(row *difference) bool { return row.reported && !row.seen })
}

func (d *Differences) facts(of func(*difference) bool) (facts []string) {
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, row := range d.rows {
		if of(row) {
			facts = append(facts, row.fact)
		}
	}
	return facts
}

func (d difference) isAbout(fact string) bool {
	start, end, isPattern := strings.Cut(d.fact, "…")
	return d.fact == fact || (isPattern && strings.HasPrefix(fact, start) && strings.HasSuffix(fact, end))
}

func (d difference) explains(fact, docker, starling string) bool {
	fits := func(listed, seen string) bool { return listed == "" || listed+"\n" == seen }
	return d.isAbout(fact) && fits(d.docker, docker) && fits(d.starling, starling)
}
