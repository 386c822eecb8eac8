"""Reads the metrics of an exporter on port 9600."""
import collections
import http.client
import re

from support import TIMEOUT


def fetch(port, method, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)
    connection.request(method, path)
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    return response.status, text


def scrape(metric, *labels):
    """The sums that are not 0, by the values of these labels."""
    sums = collections.Counter()
    for pairs, value in re.findall(rf"(?m)^{metric}{{(.*)}} (\S+)",
                                   fetch(9600, "GET", "/metrics")[1]):
        found = dict(re.findall(r'(\w+)="(.*?)"', pairs))
        sums[" ".join(found[each] for each in labels)] += float(value)
    return +sums
