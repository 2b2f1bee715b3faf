services:
  app: {image: "shop:1", read_only: true, tmpfs: ["/tmp:size=8m"], cap_drop: [ALL]}
