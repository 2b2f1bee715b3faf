// Package apps runs real software from ordinary Compose files in a lab, and checks its behaviour. It has only tests, which need
// the build tag apps: run `make apps`, or `make apps APPS=Sentinel` for some. The images stay in /var/cache/starling-apps.
// APPS=Traefik and APPS=Caddy compare these proxies with the records in compose/testdata, which the flag -rewrite renews.
//
// Each folder of testdata is a stack. testdata/images has a folder for each image:
//
//	recipe.json   its Debian packages, a pattern of those to drop, directories for PATH, and its configuration
//	files/        files to add
//	prepare.sh    runs on this computer in an empty directory, and adds to $ROOT; $RECIPE is the folder
//	setup.sh      runs inside the image
package apps
