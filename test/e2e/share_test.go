//go:build system

package e2e

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"starling.dev/starling/api"
)

// common is the lab of the tests that call share.
var common commonLab

// commonLab is a usual lab that the first of its tests starts, and the last one removes.
type commonLab struct {
	mu       sync.Mutex // guards the fields below
	cluster  *cluster   // nil while no lab is up
	tests    int        // that have not ended, including those that wait for their turn
	projects int        // that were given out
}

// share is like need, but the test gets only a project, in a lab that other tests use at the same time. Commands and keys mean the
// objects of that project, and answers leave out its name. go test starts such tests once all others have ended.
//
// Such a test must not change a machine or anything else outside of its project: images, sites, published ports, steps. It must not
// depend on lists of the whole cluster, on where pods are placed, or on an address staying unused. A test with secrets calls need, so
// that its lab is searched right at its end.
func share(t *testing.T) *cluster {
	t.Helper()
	project := common.enter()
	t.Cleanup(func() { common.leave(t) })
	t.Parallel()

	c := *common.up(t)
	c.namespace = project
	t.Logf("the test's project is %s", project)
	return &c
}

// enter counts a test, and returns the name of its project. All names are equally long, so that lines break at the same words in each run.
func (l *commonLab) enter() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tests++
	l.projects++
	return fmt.Sprintf("t%03d", l.projects)
}

// up returns the lab, and starts it if necessary. If that fails, the next test tries again.
func (l *commonLab) up(t *testing.T) *cluster {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cluster != nil {
		return l.cluster
	}

	c := emptyLab(t, built.peer, machines)
	defer func() {
		if l.cluster == nil {
			c.end(t)
		}
	}()
	c.bootUsual(t)
	l.cluster = c
	return c
}

// leave ends the lab after its last test.
func (l *commonLab) leave(t *testing.T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tests--
	c := l.cluster
	switch {
	case c == nil:
	case l.tests == 0:
		l.cluster = nil
		c.end(t)
	case t.Failed():
		c.printLogs(t)
	}
}

// inProject returns the arguments of a command, with the test's project if it has one. The program refuses that flag for most commands
// that concern the whole cluster.
func (c *cluster) inProject(args ...string) []string {
	if c.namespace == "" {
		return args
	}
	return append([]string{"--namespace=" + c.namespace}, args...)
}

// key is like keyOf, but puts the object into the test's project if it has one.
func (c *cluster) key(t testing.TB, s string) api.Key {
	t.Helper()
	key := keyOf(t, s)
	if c.namespace != "" && key.Namespace == api.DefaultNamespace {
		key.Namespace = c.namespace
	}
	return key
}

// withoutProject shortens the names of the test's objects in a text from KIND/PROJECT/NAME to KIND/NAME. A hint that lacks the
// project would lead to the default namespace, and gets that name.
func (c *cluster) withoutProject(text string) string {
	if c.namespace == "" {
		return text
	}
	text = hintWithoutProject.ReplaceAllString(text, "${1}"+api.DefaultNamespace+"/${2}")
	return strings.ReplaceAll(text, c.namespace+"/", "")
}

var hintWithoutProject = regexp.MustCompile("(peer \\w+ (?:pod|deployment|job)/)([a-z0-9-]+[`\\s])")
