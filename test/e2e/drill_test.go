//go:build system

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"starling.dev/starling/feature/alerts/notify"
	"starling.dev/starling/test/manual"
)

// backedUpBank deploys the manual's bank with a payment, and backs it up to a directory.
const backedUpBank = `set -e
peer secret generate bank/backup password
peer secret import bank/login <(printf 'user=teller\npassword=cents\n')
peer apply -n bank -f - <<'END'
%sEND
peer wait bank/db
peer exec bank/db -- psql -U postgres -c "create role teller login password 'cents'" -c 'create table payments as select now() as made'
peer volume backup bank/db-0-data
`

func TestTheManualsRestoreDrillAlertsOfADamagedBackup(t *testing.T) {
	page, repository := string(readFile(t, "../../docs/guide/ship.md")), t.TempDir()
	blocks := manual.Blocks(page)
	bank := blocks[slices.IndexFunc(blocks, func(b manual.Block) bool { return b.File() == "bank.yaml" })].Text
	bank = strings.Replace(bank, "type: directory", fmt.Sprintf("backup: {to: %q, secret: backup}", repository), 1)
	recipe := page[strings.Index(page, "\n## Test the backups each month"):strings.Index(page, "\n## Deploy from CI")]
	example, err := manual.ExampleOf(strings.Replace(recipe, "/usr/local/bin/peer", built.peer, 1))
	check(t, err)

	c := need(t)
	r := c.receiver(t)
	c.setSecret(t, "alerts", "url", r.url)
	printed := runExample(t, fmt.Sprintf(backedUpBank, bank)+example.Script, c)
	t.Log(printed)
	check(t, example.Check(printed))
	if news := r.news("alert/drill", ""); len(news) > 0 {
		t.Errorf("with a good backup, the alert has sent %+v", news)
	}

	packs, err := filepath.Glob(repository + "/*/data/*/*")
	check(t, err)
	for _, pack := range packs {
		check(t, os.WriteFile(pack, make([]byte, len(readFile(t, pack))), 0o600))
	}
	says(t, c.ask(t, 1, "", "job", "run", "drill", "-f").String(), "exit code 1", "can't restore the backup of volume/bank/db-0-data")
	t.Log(r.await(t, "alert/drill", "job/drill", notify.Firing).Cause)
}
