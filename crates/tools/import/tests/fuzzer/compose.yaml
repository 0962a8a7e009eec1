services: {valkey-0: {image: valkey/valkey}}
