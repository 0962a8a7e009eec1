services:
  a:
	image: redis
