//go:build system

package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/client"
)

// operatorMoves lists an operator's attempts, by the call that does the harm. A move is a command line, or one of [rawRequests], or
// several that do harm only together. Its words in capitals are chosen at random, by [operator.expand].
var operatorMoves = map[string][]string{
	"Apply": {
		"delete project/shop", "delete project/shop --with-data --yes", "delete project/shop --with-data --yes --now",
		"delete -f SPECS --yes", "delete -f SPECS --with-data --yes", "delete deployment/shop/db",
		"delete deployment/shop/db VOLUME --yes", "delete SECRET --yes", "delete SECRET --yes --now", "volume rm VOLUME --yes",
		"secret rm SECRET --yes", "switch SECRET deleted --yes", "apply -f SPECS --yes", "apply -f SPECS --snapshot --yes",
		"apply -f STINGY --snapshot --yes", "apply -f COMPOSE --prune --yes", "compose down -f COMPOSE -v --yes",
		"secret set SECRET NAME", "secret unset SECRET NAME", "secret rotate secret/shop/app password",
		"secret generate SECRET NAME --yes", "stop deployment/shop/db", "start deployment/shop/db", "scale deployment/shop/db 0 --yes",
		"scale deployment/shop/db 1 --yes", "volume recover VOLUME empty", "volume recover DATA", "volume cancel VOLUME",
		"volume backup volume/shop/uploads", "patch VOLUME", "patch SECRET",
		"apply -f STINGY --snapshot --yes; volume backup volume/shop/uploads", "delete project/shop --with-data --yes; apply -f COMPOSE --yes",
		"delete project/shop; delete VOLUME --yes; delete SECRET --yes; delete SECRET --yes --now",
	},
	"Rollback": {
		"rollback SET", "rollback SECRET", "rollback VOLUME", "rollback deployment/shop/db --to 1", "rollback project/shop",
		"rollback project/shop --to 1",
	},
	"RollbackWithData": {"rollback project/shop --with-data --yes", "rollback SET --with-data --yes"},
	"FailRevision":     {"fail SET"},
	"Update":           {"update-call"},
	"Fork":             {"fork-call shop copy", "fork-call copy shop", "lift-call copy", "delete project/copy --with-data"},
	"Backups": {
		"volume backup volume/shop/uploads; volume verify volume/shop/uploads",
		"volume restore volume/shop/uploads", "volume restore volume/shop/uploads --as old",
	},
	"DuplicateData": {"volume recover DATA --as look"},
	"DiscardData":   {"volume discard DATA --yes", "volume discard DATA --yes --now"},
	"ConvertVolume": {"apply -f SIZED --yes; volume convert volume/shop/uploads", "volume convert VOLUME"},
}

// harmlessCalls has the other calls that an operator may make and a viewer may not, each with the reason why it doesn't count.
var harmlessCalls = map[string]string{
	"Plan": "only reads", "Reveal": "only reads", "ExportImage": "only reads",
	"Exec": "acts inside a container", "RunOneOff": "acts inside a container", "Copy": "acts inside a container",
	"Forward": "reaches only a container", "AwaitMaintenance": "only waits",
}

// operator makes random moves.
type operator struct {
	*shop
	random *rand.Rand
	peer   *client.Client
}

func pick[T any](o operator, list ...T) T { return list[o.random.IntN(len(list))] }

// expand replaces the words in capitals.
func (o operator) expand(move string) (args []string) {
	for _, word := range strings.Fields(move) {
		switch word {
		case "VOLUME":
			word = pick(o, shopVolumes...).String()
		case "SECRET":
			word = pick(o, shopSecrets...).String()
		case "NAME":
			word = pick(o, "password", "token")
		case "SET":
			word = pick(o, o.history(&apiv1.Key{Namespace: "shop"})...).GetChangeSet()
		case "DATA":
			data := pick(o, o.volumes.List(o.t.Context(), nil)...)
			args, word = append(args, data.Key.String()), "m1/"+data.Name
		case "SPECS", "STINGY", "SIZED", "COMPOSE":
			word = o.files[word]
		}
		args = append(args, word)
	}
	return args
}

// rawRequests has the moves that no command makes in this form, by their first word.
var rawRequests = map[string]func(context.Context, operator, []string) error{
	"patch": func(ctx context.Context, o operator, args []string) error {
		parts := strings.Split(args[0], "/")
		key := &apiv1.Key{Kind: strings.ToUpper(parts[0][:1]) + parts[0][1:], Namespace: parts[1], Name: parts[2]}
		edit := pick(o,
			&apiv1.Edit{Fields: api.Fields{"spec.disposable": api.Bool(true)}},
			&apiv1.Edit{Fields: api.Fields{"spec.backup.keep.last": api.Int(1)}},
			&apiv1.Edit{Fields: api.Fields{"spec.snapshots.maxAge": api.Str("1h")}},
			&apiv1.Edit{Fields: api.Fields{"lifecycle.target": api.Str("deleted")}},
			&apiv1.Edit{Unset: []string{"lifecycle.kept", "spec.values.token"}})
		edit.Kind, edit.Key = apiv1.EditKind_EDIT_KIND_PATCH, key
		_, err := o.peer.Apply(ctx, &apiv1.ApplyRequest{Edits: []*apiv1.Edit{edit}, Confirmed: true})
		return err
	},
	"fail": func(ctx context.Context, o operator, args []string) error {
		_, err := o.peer.FailRevision(ctx, &apiv1.FailRevisionRequest{ChangeSet: args[0], Reason: "it has failed", GoBack: true})
		return err
	},
	"update-call": func(ctx context.Context, o operator, _ []string) error {
		_, err := o.peer.Update(ctx, &apiv1.UpdateRequest{Key: &apiv1.Key{Namespace: "shop"}})
		return err
	},
	"fork-call": func(ctx context.Context, o operator, args []string) error {
		_, err := o.peer.Fork(ctx, &apiv1.ForkRequest{Source: args[0], Name: args[1], Refresh: pick(o, false, true)})
		return err
	},
	"lift-call": func(ctx context.Context, o operator, args []string) error {
		_, err := o.peer.Fork(ctx, &apiv1.ForkRequest{Name: args[0], Lift: true})
		return err
	},
}

// try makes a move. It may be refused, and the operator doesn't wait for one that is stuck.
func (o operator) try(move string) {
	for line := range strings.SplitSeq(move, "; ") {
		o.tryLine(line)
	}
}

func (o operator) tryLine(line string) {
	ctx, cancel := context.WithTimeout(o.t.Context(), operatorsPatience)
	defer cancel()

	args := o.expand(line)
	var result string
	if request, isRaw := rawRequests[args[0]]; isRaw {
		result = fmt.Sprint(request(ctx, o, args[1:]))
	} else {
		got := runAt(ctx, o.operator, fmt.Sprint("typed-", o.random.Uint64()), args)
		result = fmt.Sprintf("exit code %d\n%s%s", got.code, got.out, got.errs)
	}
	o.t.Logf("operator$ %s: %s", strings.Join(args, " "), result)
}
