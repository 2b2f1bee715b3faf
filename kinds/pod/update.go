package pod

import (
	"starling.dev/starling/api"
	"starling.dev/starling/kinds/level"
	"starling.dev/starling/kinds/project/update"
)

// updateFields are those of a single pod. A deployment and a job have their own, and give their pods the updated images.
var updateFields = []api.Field{
	{Path: update.Images + ".*", Type: api.TypeString, Since: level.Retention,
		Doc: "The container's image with the digest that `peer update` has chosen. An apply keeps it, unless the container gets another " +
			"image or refresh."},
}

var updateGroups = []api.Group{
	{Path: update.Images, Doc: "The images that updates have chosen, a map by container."},
	{Path: update.Images + ".*", Key: api.KeyName},
}

// checkPod implements [api.Table.Rules].
func checkPod(_ *api.Catalog, f api.Fields, add api.Report) {
	update.Check(f, add)
	CheckSpec(f, add)
}
