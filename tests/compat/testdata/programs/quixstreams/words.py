"""Counts words with Quix Streams."""
import os

from quixstreams import Application

app = Application(broker_address=os.environ["ADDR"], consumer_group=os.environ["NAME"], auto_offset_reset="earliest", state_dir=os.path.join(os.environ["DIR"], "state"),
                  commit_interval=0.5, commit_every=500, loglevel="INFO")


def obey(order, state):
    count = state.get("count", 0)
    if order == "+":
        state.set("count", count + 1)
    elif order == "-":
        state.delete("count")
    return f"{order} {count}"


frame = app.dataframe(app.topic(os.environ["IN"], value_deserializer="str", key_deserializer="str"))
answers = frame.apply(obey, stateful=True).filter(lambda said: said.startswith("?"))
answers.to_topic(app.topic(os.environ["OUT"], value_serializer="str", key_serializer="str"))
app.run()
