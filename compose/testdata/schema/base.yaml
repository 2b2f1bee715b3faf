services: {base: {image: base, user: other}}
