package auth

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"starling.dev/starling/api"
	"starling.dev/starling/api/rpc"
	apiv1 "starling.dev/starling/api/v1"
)

// This file finds the objects in requests and answers by the type of their keys, so that a new field is covered without a change here.

// needs returns the needs of a user who sends a request.
func (r rule) needs(request proto.Message) (list []Need) {
	if status, ok := request.(*apiv1.StatusRequest); r.scope == everywhere || (ok && status.GetNet()) {
		return []Need{{Right: r.right}}
	}

	if logs, ok := request.(*apiv1.LogsRequest); ok && logs.GetRaw() {
		r.right = Reveal
	}

	keys := keysIn(request.ProtoReflect(), true)
	if selector, ok := request.(interface{ GetNamespace() string }); ok {
		keys = append(keys, api.Key{Namespace: selector.GetNamespace()})
	}
	for _, key := range keys {
		list = append(list, NeedFor(r.right, key))
	}

	switch {
	case len(list) > 0:
		return list
	case r.scope == anywhere:
		return []Need{{Right: r.right, Namespace: AnyNamespace}}
	}
	return []Need{NeedFor(r.right, api.Key{})}
}

// keysIn returns the keys in a message, and optionally those in its lists. It leaves out empty keys.
func keysIn(m protoreflect.Message, lists bool) (keys []api.Key) {
	if k, isKey := m.Interface().(*apiv1.Key); isKey {
		key := rpc.KeyOf(k)
		if key == (api.Key{}) {
			return nil
		}
		return []api.Key{key}
	}

	for field, value := range m.Range {
		switch {
		case field.Message() == nil || field.IsMap():
		case !field.IsList():
			keys = append(keys, keysIn(value.Message(), lists)...)
		case lists:
			for i := range value.List().Len() {
				keys = append(keys, keysIn(value.List().Get(i).Message(), lists)...)
			}
		}
	}
	return keys
}

// sees reports whether the caller may read the objects that a message is about.
func (c Caller) sees(m protoreflect.Message) bool {
	return !slices.ContainsFunc(keysIn(m, false), func(key api.Key) bool { return !c.Has(NeedFor(Read, key)) })
}

// filtered returns a copy of an answer without the items that the caller may not read. Answers may be cached, so it changes none.
func (c Caller) filtered(answer proto.Message) proto.Message {
	answer = proto.Clone(answer)
	c.filter(answer.ProtoReflect())
	return answer
}

func (c Caller) filter(m protoreflect.Message) {
	for field, value := range m.Range {
		if field.Message() == nil || field.IsMap() {
			continue
		}
		if !field.IsList() {
			c.filter(value.Message())
			continue
		}

		list, kept := value.List(), 0
		for i := range list.Len() {
			if item := list.Get(i); c.sees(item.Message()) {
				c.filter(item.Message())
				list.Set(kept, item)
				kept++
			}
		}
		list.Truncate(kept)
	}
}
