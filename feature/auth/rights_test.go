package auth

import (
	"bytes"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/kinds"
	"starling.dev/starling/peer/identity"
)

var rewrite = flag.Bool("rewrite", false, "write the table of verdicts")

// userWith returns a user with roles such as "operator/shop".
func userWith(roles ...string) Caller {
	c := Caller{Kind: User, User: identity.User{Name: "u"}, Users: &identity.Users{}}
	for _, text := range roles {
		name, namespace, _ := strings.Cut(text, "/")
		c.User.Roles = append(c.User.Roles, identity.Role{Name: name, Namespace: namespace})
	}
	return c
}

// requestFor returns a request of a call that names an object wherever it can.
func requestFor(t *testing.T, call protoreflect.MethodDescriptor, key api.Key) proto.Message {
	t.Helper()
	typ, err := protoregistry.GlobalTypes.FindMessageByName(call.Input().FullName())
	if err != nil {
		t.Fatal(err)
	}

	var fill func(protoreflect.Message)
	fill = func(m protoreflect.Message) {
		for i, fields := 0, m.Descriptor().Fields(); i < fields.Len(); i++ {
			f := fields.Get(i)
			text, isPart := map[protoreflect.Name]string{"kind": key.Kind, "namespace": key.Namespace, "name": key.Name}[f.Name()]
			switch {
			case isPart && f.Kind() == protoreflect.StringKind:
				m.Set(f, protoreflect.ValueOfString(text))
			case f.Message() == nil || f.IsMap():
			case f.IsList():
				fill(m.Mutable(f).List().AppendMutable().Message())
			default:
				fill(m.Mutable(f).Message())
			}
		}
	}
	request := typ.New()
	fill(request)
	return request.Interface()
}

// verdicts returns the callers that pass the gate with a request.
func verdicts(call protoreflect.MethodDescriptor, request proto.Message) string {
	callers := map[string]Caller{
		"root": {Kind: Person}, "manager": {Kind: Manager}, "member": {Kind: Member},
		"no-role": userWith(), privileged: userWith(privileged),
	}
	for _, role := range []string{viewer, operator, admin} {
		for _, place := range []string{"", "/shop", "/other"} {
			callers[role+place] = userWith(role + place)
		}
	}

	var admitted []string
	procedure := "/" + apiv1connect.StarlingName + "/" + string(call.Name())
	for _, name := range slices.Sorted(maps.Keys(callers)) {
		if c := callers[name]; Check(c.Kind, procedure) == nil && c.mayAsk(procedure, request) == nil {
			admitted = append(admitted, name)
		}
	}
	return strings.Join(admitted, " ")
}

// The file lists who passes the gate, for each call of the API and for each built-in kind. A person reviews its changes.
func TestVerdicts(t *testing.T) {
	var got strings.Builder
	calls := apiv1.File_starling_proto.Services().ByName("Starling").Methods()
	for i := range calls.Len() {
		call, byVerdict := calls.Get(i), map[string][]string{}
		for _, k := range kinds.All() {
			key := api.Key{Kind: k.Table.Name, Name: "x"}
			if k.Table.Namespaced {
				key.Namespace = "shop"
			}
			verdict := verdicts(call, requestFor(t, call, key))
			byVerdict[verdict] = append(byVerdict[verdict], key.Kind)
		}

		for _, verdict := range slices.Sorted(maps.Keys(byVerdict)) {
			of := " of " + strings.Join(byVerdict[verdict], ", ")
			if len(byVerdict) == 1 {
				of = ""
			}
			if ofManagers[string(call.Name())] != "" {
				of += " (people: only on a manager)"
			}
			fmt.Fprintf(&got, "%s%s\n    %s\n", call.Name(), of, verdict)
		}
	}

	const file, heading = "testdata/verdicts.txt", "# Who passes the gate. Objects of namespaces are in shop.\n"
	if *rewrite {
		if err := os.WriteFile(file, []byte(heading+got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || string(want) != heading+got.String() {
		t.Errorf("%s is not current (%v); run go test ./feature/auth -rewrite, and review the difference", file, err)
	}
}

func TestEveryObjectOfARequestNeedsTheRight(t *testing.T) {
	shop, bank := &apiv1.Key{Kind: "Volume", Namespace: "shop", Name: "a"}, &apiv1.Key{Kind: "Volume", Namespace: "bank", Name: "a"}
	for call, request := range map[string]proto.Message{
		"Apply":       &apiv1.ApplyRequest{Edits: []*apiv1.Edit{{Key: shop}, {Key: bank}}},
		"Backups":     &apiv1.BackupsRequest{Key: bank, Into: shop},
		"Status":      &apiv1.StatusRequest{Key: &apiv1.Key{Kind: "Machine", Name: "m1"}, Net: true},
		"Logs":        &apiv1.LogsRequest{Key: &apiv1.Key{Kind: "Pod", Namespace: AnyNamespace, Name: "a"}},
		"Exec":        &apiv1.ExecInput{},
		"DiscardData": &apiv1.DiscardDataRequest{Name: "m1/1"},
		"Reveal":      &apiv1.RevealRequest{Key: &apiv1.Key{Kind: "Secret", Name: "a"}},
	} {
		if err := userWith("admin/shop").mayAsk(call, request); api.CodeOf(err) != api.Forbidden {
			t.Errorf("%s %v: %v", call, request, err)
		}
	}
}

func TestARefusalNamesWhatWouldHelp(t *testing.T) {
	for need, want := range map[Need]string{
		{Right: Change, Namespace: api.DefaultNamespace}: "only in shop (name one with -n shop, or as in shop/NAME; a spec takes namespace:).",
		{Right: Change, Namespace: "bank"}:               "only in shop. Root",
		{Right: Grant, Namespace: AnyNamespace}:          "people and their keys, the role is needed without --namespace",
	} {
		if err := userWith("operator/shop").May(need); !strings.Contains(err.Message, want) {
			t.Errorf("%+v: %s", need, err.Message)
		}
	}
}

func TestAnswersLoseTheObjectsOfOtherNamespaces(t *testing.T) {
	state := func(namespace string, findings ...*apiv1.Finding) *apiv1.ObjectState {
		return &apiv1.ObjectState{Object: &apiv1.Object{Key: &apiv1.Key{Namespace: namespace, Name: "x"}}, Findings: findings}
	}
	foreign := &apiv1.Finding{Object: &apiv1.Key{Namespace: "bank", Name: "x"}}
	answer := &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{state("bank"), state("shop"), state("bank"), state("", foreign)}}

	want := &apiv1.StatusResponse{Objects: []*apiv1.ObjectState{state("shop"), state("")}}
	if got := userWith("viewer/shop").filtered(answer); !proto.Equal(got, want) {
		t.Errorf("the answer is %v", got)
	}
	if len(answer.GetObjects()) != 4 {
		t.Errorf("the cached answer has become %v", answer)
	}
}

func TestRefusalsAreLoggedAtABoundedRate(t *testing.T) {
	var out bytes.Buffer
	now := time.Unix(1e9, 0)
	j := NewJournal(slog.New(slog.NewTextHandler(&out, nil)), func() time.Time { return now })
	refusal := userWith().May(Need{Right: Manage})

	j.Note(Caller{}, "Get", api.Errorf(api.NotFound, "no refusal"))
	for range journalLines + 7 {
		j.Note(userWith(), "Invite", refusal)
	}
	now = now.Add(journalPeriod)
	j.Note(userWith(), "Invite", refusal)

	if lines := strings.Count(out.String(), "\n"); lines != journalLines+1 || !strings.HasSuffix(out.String(), "unlogged=7\n") {
		t.Errorf("%d lines:\n%s", lines, &out)
	}
}
