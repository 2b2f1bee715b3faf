package cli

import (
	"testing"

	"starling.dev/starling/api"
	apiv1 "starling.dev/starling/api/v1"
	"starling.dev/starling/cmd/peer/internal/exit"
)

func TestMaintenanceNamesTheSitesThatExist(t *testing.T) {
	f := having(taker(new(*apiv1.ApplyRequest)), "deployment/shop/web site/shop/front site/blog/www", "")
	get := f.get
	f.get = func(r *apiv1.GetRequest) (*apiv1.GetResponse, error) {
		got, err := get(r)
		for _, o := range got.GetObjects() {
			o.Fields = api.Fields{"spec.hosts": api.List(o.GetKey().GetNamespace() + ".test")}
		}
		return got, err
	}

	for _, name := range []string{"shop/web", "shop.test", "shpo", "project/shpo", "site/shop/web", "https://shop.test/"} {
		f.run(t, "maintenance", name, "off").wantErr(t, exit.Error, "site/shop/front (shop.test)", "site/blog/www (blog.test)")
	}
	for _, name := range []string{"shop", "shop/front", "site/shop/front"} {
		f.run(t, "maintenance", name, "off").wantOut(t)
	}
	having(&fake{}, "", "").run(t, "maintenance", "shop", "on").wantErr(t, exit.Error, "there are no sites")
}
