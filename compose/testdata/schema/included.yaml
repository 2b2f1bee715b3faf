services: {included: {image: "image${one}", environment: {A: "${three}"}}}
