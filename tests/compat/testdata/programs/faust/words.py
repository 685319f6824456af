"""Counts words with faust-streaming."""
import os

import faust

app = faust.App(os.environ["NAME"], broker=";".join("kafka://" + a for a in os.environ["ADDR"].split(",")), store="memory://", datadir=os.path.join(os.environ["DIR"], "state"),
                web_enabled=False, topic_partitions=4, broker_commit_interval=0.5)
source = app.topic(os.environ["IN"], value_type=bytes, key_type=bytes, value_serializer="raw", key_serializer="raw")
target = app.topic(os.environ["OUT"], value_type=bytes, key_type=bytes, value_serializer="raw", key_serializer="raw")
counts = app.Table("counts", default=int, partitions=4)


@app.agent(source)
async def obey(stream):
    async for key, order in stream.items():
        word = key.decode()
        if order == b"+":
            counts[word] += 1
        elif order == b"-":
            if word in counts:
                del counts[word]
        else:
            await target.send(key=key, value=b"%s %d" % (order, counts[word]))


app.finalize()
faust.Worker(app, loglevel="INFO").execute_from_commandline()
