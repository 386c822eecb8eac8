"""Configurations of the key-value store, as the dictionaries that their files contain."""


def loopback(count):
    return [f"127.0.0.1:{5000 + index}" for index in range(count)]


def clients(boxes, servers):
    """A terminal (100, 101, ...) and its client (200, 201, ...) in each box."""
    agents = {}
    for index, box in enumerate(boxes):
        terminal, client = str(100 + index), str(200 + index)
        agents[terminal] = {"type": "tty", "box": box, "routes": {"1": {client: 1}}}
        agents[client] = {"type": "client", "box": box, "attrs": {"myid": int(client)},
                          "routes": {"1": {terminal: 1}, "2": dict(servers)}}
    return agents


def single_store(client_boxes, store_box):
    """The store is agent 300."""
    ids = [str(200 + index) for index in range(len(client_boxes))]
    return {**clients(client_boxes, {"300": 1}),
            "300": {"type": "kvs", "box": store_box, "routes": {id_: {id_: 2} for id_ in ids}}}


def replicated_store(client_boxes, replica_boxes):
    """The replicas are agents 1, 2, ...; their stores are 301, 302, ..."""
    client_ids = [200 + index for index in range(len(client_boxes))]
    replicas = list(range(1, len(replica_boxes) + 1))
    agents = clients(client_boxes, {str(replica): 2 for replica in replicas})
    for replica, box in zip(replicas, replica_boxes):
        store = 300 + replica
        agents[str(replica)] = {
            "type": "paxos_replica", "box": box,
            "attrs": {"myid": replica, "replicas": list(replicas), "clients": list(client_ids),
                      "service": [store]},
            "routes": {**{str(id_): {str(id_): 1} for id_ in (*replicas, store)},
                       **{str(id_): {str(id_): 2} for id_ in client_ids}}}
        agents[str(store)] = {"type": "kvs", "box": box,
                              "routes": {str(id_): {str(replica): id_} for id_ in client_ids}}
    return agents


def store_service(boxes="abc", **agent):
    """The settings of examples/store.toml, with one box per letter and more keys for agent kv."""
    def addresses(first_port):
        return {box: f"127.0.0.1:{first_port + ord(box) - ord('a')}" for box in boxes}

    return {"name": "store", "boxes": addresses(5101),
            "agents": {"kv": {"type": "kvs", "replicas": min(3, len(boxes)), **agent}},
            "gateways": {"redis": {"protocol": "resp", "to": "kv", "listen": addresses(6381)}}}
