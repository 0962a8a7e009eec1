{ "name": "a scenario of rcsim", "timeline": [{ "at": "5s", "crash": "n1" }] }
