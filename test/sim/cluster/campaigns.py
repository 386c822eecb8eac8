"""Reads campaigns.ini."""
import configparser
import pathlib
import re
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
REPOSITORY = HERE.parents[2]


def read_campaign(name):
    campaigns = configparser.ConfigParser()
    campaigns.read(HERE / "campaigns.ini")
    return campaigns[name]


def is_skipped(program, name):
    """Says so if the program lacks the feature that the campaign needs."""
    feature = read_campaign(name).get("needs")
    if not feature or re.search(rf"(?m)^{feature} +yes", subprocess.check_output(
            [pathlib.Path(program).resolve(), "features"], text=True)):
        return False
    print(f"skipped: campaign {name} needs a build with {feature}")
    return True
