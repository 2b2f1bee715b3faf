# Its data is in the image's own VOLUME.
services:
  cache:
    image: localhost/declared:1
