package volume

import (
	"fmt"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/kinds/fields"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// orphan is a volume that nothing uses, and whose owner is gone.
type orphan struct {
	key, owner api.Key
	created    time.Time
}

func orphansIn(s *lifecycle.Scene, namespace string) (list []orphan) {
	for _, o := range s.In(table.Name, namespace) {
		key, err := s.Parse(fields.VolumeSpec(o.Fields).Owner())
		if owner, exists := s.Cluster.Object(key); err != nil || (exists && !owner.Deleted) || len(s.Cluster.Users(o.Key)) > 0 {
			continue
		}
		created, _ := s.Edited(o.Key)
		list = append(list, orphan{o.Key, key, created})
	}
	return list
}

// orphaned reports a new volume of an object that resembles an orphan, as after a deployment was renamed. needs are its volumes.
func orphaned(s *lifecycle.Scene, user *lifecycle.Object, needs []api.Key) []finding.Finding {
	type memoKey string
	if len(needs) == 0 || fields.PodSpec(user.Fields).Parent().HasObject() {
		return nil
	}

	namespace := user.Key.Namespace
	for _, old := range s.Memo(memoKey(namespace), func() any { return orphansIn(s, namespace) }).([]orphan) {
		for _, key := range needs {
			if !resembles(old.key, key) {
				continue
			}
			if created, _ := s.Edited(key); created.After(old.created) && s.Now.Sub(created) < Kept {
				return []finding.Finding{{
					Code: dataLeft, Severity: finding.Notice, Since: created,
					Sentence: fmt.Sprintf("%s began empty; the data of the deleted %s is in %s, which nothing uses", key, old.owner, old.key),
					Remedy:   finding.Advise("If %s should continue with that data, give it the old name, or mount that volume by its name.", user.Key),
				}}
			}
		}
	}
	return nil
}
