package facts

import (
	"context"
	"fmt"
	"time"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/internal/diagnose/finding"
	"starling.dev/starling/internal/diagnose/observe"
	"starling.dev/starling/kinds/pod"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/oci/imagestore"
)

// tagPatience bounds the search for newer images. Somebody may be waiting for `peer why`.
const tagPatience = time.Second

// tagUse is a running container's use of a tag.
type tagUse struct {
	pod                api.Key
	owner, tag, digest string
	resolved           time.Time
}

// tagCheck finds the pods that run another image than their tag means now. Checks run one at a time, so it needs no lock.
type tagCheck struct {
	*Containers
	latest map[string]tagUse // by tag
}

// lookUp asks the other machines for the latest image of each tag. It has no findings of its own.
func (t *tagCheck) lookUp(ctx context.Context) ([]*apiv1.Finding, error) {
	uses, err := t.uses(ctx)
	ctx, cancel := context.WithTimeout(ctx, tagPatience)
	defer cancel()

	t.latest = map[string]tagUse{}
	for _, u := range uses {
		if _, asked := t.latest[u.tag]; !asked {
			u.digest, u.resolved = imagestore.Latest(ctx, t.Runtime.Images(), u.tag)
			t.latest[u.tag] = u
		}
	}
	return nil, err
}

// compare reports the pods whose image is older than the one that lookUp has found.
func (t *tagCheck) compare(ctx context.Context) (found []*apiv1.Finding, err error) {
	uses, err := t.uses(ctx)
	for _, u := range uses {
		if now := t.latest[u.tag]; now.digest != u.digest && now.resolved.After(u.resolved) {
			found = append(found, observe.ForDoctor(finding.Finding{
				Object: u.pod, Code: pod.TagMoved, Severity: finding.Notice, Since: now.resolved,
				Figures:  map[string]string{"image": u.tag, "runs": u.digest, "latest": now.digest},
				Sentence: fmt.Sprintf("%s was loaded or pushed again, and the pod still runs the earlier image", u.tag),
				Remedy: finding.Run("If the new one works, %s moves all pods to it. A pod that was restarted since runs it already.",
					"peer restart "+u.owner),
			}))
		}
	}
	return found, err
}

func (t *tagCheck) uses(ctx context.Context) ([]tagUse, error) {
	var uses []tagUse
	if err := t.eachStarted(ctx, func(o *lifecycle.Object) { uses = append(uses, tagUses(o)...) }); err != nil {
		return nil, err
	}
	return uses, nil
}

func tagUses(o *lifecycle.Object) (list []tagUse) {
	if o.Fields.Has(pod.FieldTicket) { // each run of a job resolves its tags
		return nil
	}

	image := o.Results["image"]
	for _, name := range image.Outputs.Keys("status.images") {
		list = append(list, tagUse{
			pod: o.Key, owner: pod.Owner(o), resolved: image.Finished,
			tag: o.Fields.String(api.Child("spec.containers", name) + ".image"), digest: image.Outputs.String(api.Child("status.images", name)),
		})
	}
	return list
}
