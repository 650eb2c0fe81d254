"""Prints what redis-py reads from CLIENT INFO and CLIENT LIST."""

import os

import redis

client = redis.Redis.from_url(os.environ["REDIS_A"], client_name="shop")
info = client.client_info()
own = client.client_list(client_id=[str(info["id"])])
other = client.client_list(client_id=["999"])
print(*info)
print(info["name"], info["db"], info["sub"], info["multi"], info["cmd"])
print([c["name"] for c in own], other, client.client_list("pubsub"))
