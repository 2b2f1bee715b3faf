package command

import (
	"fmt"
	"strings"
)

// URLNote returns the lines that say how to open the URLs of a lab, or "" for another cluster.
func (c *Connection) URLNote() string {
	if c.Lab == "" {
		return ""
	}

	machine := c.Lab
	if name, number, named := strings.Cut(c.Lab, "/"); named {
		machine = number + " --name " + name
	}
	return fmt.Sprintf("a lab's URLs work only inside it: `peer lab exec %s -- curl URL`\n"+
		"for a host name, add `--connect-to ::localhost:`\n"+
		"for your browser: `peer --lab %s forward APP 8080:PORT`, then localhost:8080", machine, c.Lab)
}
