package facts

import (
	"context"
	"time"

	"starling.dev/starling/api"
	"starling.dev/starling/feature/containers/imagestore"
	"starling.dev/starling/feature/diagnose/rules/container"
	"starling.dev/starling/lifecycle"
	"starling.dev/starling/lifecycle/finding"
)

// tagPatience bounds the search for newer images. Somebody may be waiting for `peer why`.
const tagPatience = time.Second

// checkTags asks the other machines for the latest image of each tag that a pod runs.
func (k *Containers) checkTags(ctx context.Context) ([]finding.Finding, error) {
	var tags []container.Tag
	if err := k.eachStarted(ctx, func(o *lifecycle.Object) { tags = append(tags, tagsOf(o)...) }); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, tagPatience)
	defer cancel()
	known := map[string]container.Resolution{}
	for i, tag := range tags {
		latest, asked := known[tag.Image]
		if !asked {
			latest.Digest, latest.Resolved = imagestore.Latest(ctx, k.Runtime.Images(), tag.Image)
			known[tag.Image] = latest
		}
		tags[i].Latest = latest
	}
	return container.TagRules.Judge(tags...), nil
}

func tagsOf(o *lifecycle.Object) (list []container.Tag) {
	image := o.Results["image"]
	for _, name := range image.Outputs.Keys("status.images") {
		list = append(list, container.Tag{
			Ref: containerRef(o, name), Image: o.Fields.String(api.Child("spec.containers", name) + ".image"),
			Runs: container.Resolution{Digest: image.Outputs.String(api.Child("status.images", name)), Resolved: image.Finished},
		})
	}
	return list
}
