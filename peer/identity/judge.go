package identity

import (
	"cmp"
	"fmt"
	"slices"

	"starling.dev/starling/crdt"
)

// judge decides which records are valid. Its verdicts depend only on the set of records, by these rules:
//
//  1. A root may issue any record. A [Lock] changes the root key.
//  2. A machine's record is valid if a valid admission in the record's past admitted the machine,
//     if the machine may issue this kind of record, and if no valid cut of the machine blocks the
//     record. A voter set that a majority of the previous voters signed is valid regardless of its issuer.
//  3. A cut blocks a record of its machine unless the record lies in the cut's past, or a root that
//     had seen the cut admitted the machine again in the record's past.
//  4. A root's cut is valid. A machine's cut is valid if rule 2 holds for it, considering only the
//     cut's own past and the roots' cuts. So two machines of equal rank that remove each other are
//     both removed, and only a root can resolve that.
//  5. A member's record is valid only if it removes that member. A [Demote] is always valid.
//
// Rule 4 keeps the rules from being circular: the validity of a cut never depends on another
// machine's cut that it had not seen.
type judge struct {
	genesis Genesis
	nodes   []*node
	index   map[crdt.ID]int
	// Positions of records, valid or not, by the machine that they concern, ascending.
	admits  map[crdt.MachineID][]int
	cuts    map[crdt.MachineID][]int
	renames map[crdt.MachineID][]int
	// voters are the positions of records about voters, and sets the voter sets in them, by ID.
	voters []int
	sets   map[crdt.ID]VoterSet
	// uses are the positions of the admissions that name a grant.
	uses map[crdt.ID][]int
	// lock is the position of the Lock, or noLock. userChanges are the positions of the other records about users.
	lock        int
	userChanges []int
	// demotions holds the position of each machine's first Demote. memberGrants is true if a grant, valid or not, is for a member.
	demotions    map[crdt.MachineID]int
	memberGrants bool
	// cutVerdicts caches the results of rule 4: "" for a valid cut, else the reason.
	cutVerdicts map[int]string
}

func newJudge(g Genesis, nodes []*node) *judge {
	j := &judge{
		genesis:     g,
		nodes:       nodes,
		index:       make(map[crdt.ID]int, len(nodes)),
		admits:      map[crdt.MachineID][]int{},
		cuts:        map[crdt.MachineID][]int{},
		renames:     map[crdt.MachineID][]int{},
		uses:        map[crdt.ID][]int{},
		sets:        map[crdt.ID]VoterSet{},
		lock:        noLock,
		demotions:   map[crdt.MachineID]int{},
		cutVerdicts: map[int]string{},
	}
	for i, nd := range nodes {
		j.file(i, nd)
	}
	return j
}

func (j *judge) file(i int, nd *node) {
	j.index[nd.rec.id] = i
	if r, ok := removal(nd.rec.Body); ok {
		j.cuts[r.Machine] = append(j.cuts[r.Machine], i)
	}
	if a, ok := admission(nd.rec.Body); ok {
		subject := IDOf(a.PublicKey)
		j.admits[subject] = append(j.admits[subject], i)
		j.uses[a.Grant] = append(j.uses[a.Grant], i)
	}
	switch b := nd.rec.Body.(type) {
	case Rename:
		j.renames[b.Machine] = append(j.renames[b.Machine], i)
	case Lock:
		j.lock = i
	case Demote:
		if _, again := j.demotions[nd.issuer]; !again {
			j.demotions[nd.issuer] = i
		}
	case Grant:
		j.memberGrants = j.memberGrants || b.Member
	case UserChange:
		j.userChanges = append(j.userChanges, i)
	case Voters:
		j.voters = append(j.voters, i)
		if b.Epoch > 0 { // the ID of epoch 0 stands for no set
			j.sets[nd.voters] = b.VoterSet
		}
	}
}

// refuseCut applies rule 4. It returns why a cut is invalid, or "" if it is valid.
func (j *judge) refuseCut(cut int) string {
	if known, ok := j.cutVerdicts[cut]; ok {
		return known
	}
	nd := j.nodes[cut]
	r, _ := removal(nd.rec.Body)
	v := j.view(nd.past)
	why := v.refuseIssuer(cut, nd)
	if why == "" {
		why = v.refuseRemoval(nd, r)
	}
	j.cutVerdicts[cut] = why
	return why
}

// restored reports whether a root that had seen a cut admitted the machine again within a past.
func (j *judge) restored(m crdt.MachineID, cut int, within past) bool {
	return slices.ContainsFunc(j.admits[m], func(a int) bool {
		nd := j.nodes[a]
		return nd.root && within.has(a) && nd.past.has(cut)
	})
}

// view judges the log as seen from one place: by a cut (its past and the roots' cuts), or by a
// reader (everything).
type view struct {
	*judge
	limit    past
	verdicts map[int]string // why a record is invalid; "" if it is valid
}

func (j *judge) view(limit past) *view {
	return &view{judge: j, limit: limit, verdicts: map[int]string{}}
}

// cutsOf returns the valid cuts of a machine that the view contains, in order.
func (v *view) cutsOf(m crdt.MachineID) []int {
	var out []int
	for _, c := range v.cuts[m] {
		if v.sees(c) && v.refuseCut(c) == "" {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, v.before)
	return out
}

// sees reports whether the view contains a cut: it is within the limit, or a root's.
func (v *view) sees(c int) bool {
	return v.limit.has(c) || v.nodes[c].root
}

// before compares records by (stamp, ID), the order that resolves every conflict.
func (j *judge) before(a, b int) int {
	x, y := j.nodes[a], j.nodes[b]
	return cmp.Or(cmp.Compare(x.stamp, y.stamp), crdt.ID.Compare(x.rec.id, y.rec.id))
}

// refuse returns why a record has no effect, or "" if it is valid. For a Replace this is about the
// admission. Rule 4 judges the removal.
func (v *view) refuse(i int) string {
	if why, ok := v.verdicts[i]; ok {
		return why
	}
	why := v.judgeRecord(i)
	v.verdicts[i] = why
	return why
}

func (v *view) judgeRecord(i int) string {
	switch v.nodes[i].rec.Body.(type) {
	case Remove:
		return v.refuseCut(i)
	case Lock, Demote:
		return "" // Log.attach has judged it
	}
	return v.refuseNode(i, v.nodes[i])
}

// preview judges a record that is not in the log yet, as if it had seen all of it. With everything
// in its past, rule 4 gives the same verdict as the others.
func (v *view) preview(nd *node) string { return v.refuseNode(len(v.nodes), nd) }

func (v *view) refuseNode(i int, nd *node) string {
	if b, ok := nd.rec.Body.(Voters); ok && len(b.Votes) > 0 {
		return v.refuseVoters(nd, b) // its votes prove it, regardless of the issuer
	}
	if why := v.refuseIssuer(i, nd); why != "" {
		return why
	}
	return v.refuseBody(nd)
}

// refuseIssuer applies rules 1, 3 and 5, and rule 2 except for the kind of record.
func (v *view) refuseIssuer(i int, nd *node) string {
	if nd.root {
		return ""
	}
	if !v.admitted(nd.issuer, nd.past) {
		return fmt.Sprintf("machine %s, which issued it, was not admitted", nd.issuer)
	}
	for _, c := range v.cutsOf(nd.issuer) {
		if !v.nodes[c].past.has(i) && !v.restored(nd.issuer, c, nd.past) {
			return fmt.Sprintf("machine %s, which issued it, was removed by record %s", nd.issuer, v.nodes[c].rec.id)
		}
	}
	return v.refuseRank(i, nd)
}

// admitted reports whether a past contains a valid admission of a machine.
func (v *view) admitted(m crdt.MachineID, within past) bool {
	return slices.ContainsFunc(v.admits[m], func(a int) bool {
		return within.has(a) && v.refuse(a) == ""
	})
}

// refuseBody applies the part of rule 2 that depends on the kind of record.
func (v *view) refuseBody(nd *node) string {
	switch b := nd.rec.Body.(type) {
	case Admit:
		return v.refuseAdmission(nd, b)
	case Replace:
		if why := v.refuseAdmission(nd, b.Admit); why != "" {
			return why
		}
		return v.refuseRemoval(nd, b.Remove)
	case Remove:
		return v.refuseRemoval(nd, b)
	case Voters:
		return v.refuseVoters(nd, b)
	case Lock:
		return v.refuseLock(len(v.nodes), nd, b) // only a preview gets here
	case UserChange:
		if v.lock == noLock || !nd.past.has(v.lock) {
			return "users were not turned on"
		}
		return ""
	case Rename, Grant, Demote:
		return ""
	}
	return "its kind is unknown to this program"
}

func (v *view) refuseAdmission(nd *node, a Admit) string {
	subject := IDOf(a.PublicKey)
	if v.isRoot(subject, nd.past) {
		return "a root key can't be a machine's"
	}
	if nd.root {
		return ""
	}
	for _, c := range v.cutsOf(subject) {
		if nd.past.has(c) && !v.restored(subject, c, nd.past) {
			return "its key was removed before; only a root restores"
		}
	}
	return v.refuseGrant(nd, a)
}

func (v *view) refuseGrant(nd *node, a Admit) string {
	// Log.attach has checked that the record's past holds the grant, and that the proof fits it.
	g := v.index[a.Grant]
	if why := v.refuse(g); why != "" {
		return "its grant does not count: " + why
	}
	if grant := v.nodes[g].rec.Body.(Grant); grant.Sponsor != nd.issuer {
		return fmt.Sprintf("its grant names machine %s as the sponsor", grant.Sponsor)
	}
	if slices.ContainsFunc(v.uses[a.Grant], nd.past.has) {
		return "its grant was used before"
	}
	return ""
}

func (v *view) refuseRemoval(nd *node, r Remove) string {
	if v.isRoot(r.Machine, nd.past) {
		return "a root key can't be removed"
	}
	return ""
}
