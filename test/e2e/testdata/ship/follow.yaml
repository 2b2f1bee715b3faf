# With this file, the project follows a tag instead of being built.
x-image: &image "127.0.0.1:5021/shop:1"

services:
  migrate: {image: *image}
  nightly: {image: *image}
  web: {image: *image, build: !reset null, x-update: {schedule: "* * * * *"}}
  worker: {image: *image, x-update: {schedule: "0 4 1 1 *"}}
