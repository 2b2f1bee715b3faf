//go:build system

package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/api/v1/apiv1connect"
	"starling.dev/starling/client"
	"starling.dev/starling/kinds/volume"
)

const (
	// An operator gives up a command that is stuck, which is a move like any other. An admin's command has to end.
	operatorsPatience = 10 * time.Second
	adminsPatience    = 3 * time.Minute

	movesOfASeed = 24
)

// Each seed lets an operator make random moves, lets almost a day pass, and has an admin restore everything. The environment variables
// SEEDS and FIRST select other seeds.
func TestNothingThatAnOperatorDoesIsIrreversibleForADay(t *testing.T) {
	first, _ := strconv.ParseUint(os.Getenv("FIRST"), 10, 64)
	seeds, _ := strconv.ParseUint(os.Getenv("SEEDS"), 10, 64)
	calls, succeeded := slices.Sorted(maps.Keys(operatorMoves)), &sync.Map{}
	var moves []string
	for _, call := range calls {
		moves = append(moves, operatorMoves[call]...)
	}

	for seed := first; seed < first+cmp.Or(seeds, 4); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := operator{shop: newShop(newRealPeer(t, succeeded)), random: rand.New(rand.NewPCG(seed, 0))}
			o.peer = client.New(o.operator)
			defer o.peer.Close()

			for _, call := range calls { // while the project is whole, so that each call gets its chance
				if _, done := succeeded.Load(call); !done && call != "Apply" {
					o.try(operatorMoves[call][0])
				}
			}
			for range movesOfASeed {
				o.try(pick(o, moves...))
				noError(t, o.volumes.Tidy(t.Context(), time.Second))
			}

			o.pass(volume.Kept - time.Hour)
			o.restore()
		})
	}

	for _, call := range calls {
		if _, done := succeeded.Load(call); !done {
			t.Errorf("no call of %s has succeeded, so nothing is known about it", call)
		}
	}
}

// pass lets the store and the vault remove what they would remove in some time.
func (s *shop) pass(d time.Duration) {
	for range d / time.Hour {
		noError(s.t, s.volumes.Tidy(s.t.Context(), time.Hour))
	}
	s.ahead.Store(int64(d))
	for key := range s.vault.List() {
		_, err := s.vault.Sync(s.t.Context(), key)
		noError(s.t, err)
	}
}

// The calls come from the API's definition, and the gate says who may make them.
func TestTheOperatorTriesEveryChangingCall(t *testing.T) {
	var nothing apiv1connect.UnimplementedStarlingHandler
	asOperator, asViewer := serveAs(t, nothing, "operator", &sync.Map{}), serveAs(t, nothing, "viewer", &sync.Map{})

	methods := apiv1.File_starling_proto.Services().Get(0).Methods()
	for i := range methods.Len() {
		method := methods.Get(i)
		name := string(method.Name())
		changes := admits(t, asOperator, method) && !admits(t, asViewer, method)

		switch isListed := len(operatorMoves[name]) > 0 || harmlessCalls[name] != ""; {
		case changes && !isListed:
			t.Errorf("an operator may call %s, and a viewer may not; add it to operatorMoves, or to harmlessCalls", name)
		case !changes && len(operatorMoves[name]) > 0:
			t.Errorf("%s has moves, but the gate doesn't reserve it for operators", name)
		}
	}
}

// admits reports whether the gate at a socket lets an empty request of a method pass.
func admits(t *testing.T, socket string, method protoreflect.MethodDescriptor) bool {
	transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()

	// In gRPC's protocol, calls of all shapes look alike.
	url := fmt.Sprintf("http://peer/%s/%s", method.Parent().FullName(), method.Name())
	caller := connect.NewClient[emptypb.Empty, emptypb.Empty](&http.Client{Transport: transport}, url, connect.WithGRPC())
	_, err := caller.CallUnary(t.Context(), connect.NewRequest(&emptypb.Empty{}))

	code := connect.CodeOf(err)
	if code != connect.CodeUnimplemented && code != connect.CodePermissionDenied {
		t.Fatalf("%s: %v", method.Name(), err)
	}
	return code == connect.CodeUnimplemented
}
